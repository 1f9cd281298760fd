import NodeSettings
import Offsite
import SansIO
import Testing

@testable import Backups

@Suite struct GroupPlanTests {
    /// The backups of a group, of which only the lists of cells are read.
    struct Shelf: BackupFinder {
        let first = "hub"
        var namedCell: String?
        var backups: [String: Listing]

        func place(of cell: String) -> String { "/backups/\(cell)" }
        func hasBackup(of cell: String, beside first: Listing) -> Bool { backups[cell] != nil }

        func open(_ cell: String, at place: String) throws -> Listing {
            guard let backup = backups[cell] else { throw RecoveryFailure("there is no backup") }
            return backup
        }

        init(_ backups: Listing...) { self.backups = Dictionary(uniqueKeysWithValues: backups.map { ($0.cell, $0) }) }

        func chosen(_ cells: String...) throws -> [String] {
            try GroupSelection(self, choosing: cells.map { CellChoice(cell: $0) }).chosen
        }
    }

    struct Listing: RecoveryBackup {
        let cell: String
        var listed = ["hub"]
        var recorded: [String: GroupRecord.Cell.State]?
        var retired: [String] = []
        let name = "backup"
        var medium = BackupMedium.directory(time: .zero, digest: "")
        let hasEscrow = true
        let kitTime = ""
        let credential: String? = nil

        func membership() -> GroupMembership {
            let cells = recorded?.sorted { $0.key < $1.key }.map { GroupRecord.Cell(name: $0.key, state: $0.value) }
            let record = cells.map { GroupRecord(cells: $0, machines: []) }
            return GroupMembership(record: record, listed: listed, isIssuing: cell == "hub")
        }

        func retiredCells(among names: [String]) -> [String] { names.filter(retired.contains) }
        func formerCertificate() -> Certificate? { nil }
        func subject(now: Timestamp) throws -> Recovery.Subject { throw RecoveryFailure("it has no files") }
        func accountHistory(until time: Timestamp) throws -> AccountHistory { throw RecoveryFailure("it has no store") }
    }

    let subject = Recovery.Subject(
        cell: "hub",
        node: "hub-1",
        issuer: .own,
        hasCredential: true,
        isRegistered: true,
        isCertificateExpired: false
    )
    let time = Timestamp(milliseconds: 1_800_000_000_000)

    private func bucket(key: UInt8) throws -> BackupMedium {
        .bucket(try Repository(bucket: MemoryBucket(), storeKey: Array(repeating: key, count: 32), tools: .system))
    }

    @Test func onlyABucketThatEndsLongBeforeTheWantedTimeIsAbandoned() throws {
        func missing(_ medium: BackupMedium, after hours: Int, until: String? = nil) -> [String] {
            var options = RecoveryOptions(.rehearsal)
            options.until = until
            let survey = surveyed(medium)
            let cell = RecoveryPlan.Cell(Listing(cell: "hub", medium: medium), subject: subject, survey: survey)
            let fates = AccountFates([:], canGrant: true)
            let plan = RecoveryPlan([cell], accounts: fates, of: GroupRoster(first: "hub"), options: options)
            return plan.changes(at: time + .seconds(hours * 3_600)).missing
        }
        let medium = try bucket(key: 1)
        #expect(missing(medium, after: 23) == [])
        #expect(missing(medium, after: 480).first?.contains("nothing for 20 days") == true)
        #expect(missing(medium, after: 480, until: "2027-01-15T08:00:01Z") == [])
        #expect(missing(medium, after: 480, until: "2027-01-25T08:00:00Z").first?.contains("for 10 days") == true)
        #expect(missing(.directory(time: time, digest: "a"), after: 480) == [])
    }

    private func surveyed(_ medium: BackupMedium) -> BackupSurvey {
        BackupSurvey(content: medium.content, time: time.milliseconds)
    }

    @Test func theProgressKnowsItsBackupByTheContent() throws {
        var progress = RecoveryProgress(
            .init(source: "backup", purpose: .disaster, address: nil, until: nil),
            recovery: Recovery(.disaster, of: subject, now: time, random: 7)
        )
        let directory = BackupMedium.directory(time: time, digest: "a")
        progress.survey = surveyed(directory)
        #expect(try progress.isOf(directory) && !progress.isOf(.directory(time: time, digest: "b")))

        let medium = try bucket(key: 1)
        progress.survey = surveyed(medium)
        #expect(try progress.isOf(medium) && !progress.isOf(bucket(key: 2)))
        while progress.recovery.next != nil { try progress.recovery.finish(.done) }
        #expect(try !progress.isOf(medium), "the bucket lacks the promotion")
        let branch = RecoveryPoint(incarnation: .first, stream: 1, index: 1, time: time)
        let record = IncarnationRecord(incarnation: .init(epoch: 1, id: 7), branch: branch, time: time, succession: [])
        try medium.repository?.put(record)
        #expect(try progress.isOf(medium))
    }

    @Test func aRemovalInAnyEscrowWins() throws {
        let before: [String: GroupRecord.Cell.State] = ["hub": .active, "hub-b": .leaving, "hub-c": .active]
        let after = before.merging(["hub-b": .removed, "hub-d": .active]) { $1 }
        var shelf = Shelf(
            Listing(cell: "hub", recorded: before),
            Listing(cell: "hub-b", recorded: before),
            Listing(cell: "hub-c", recorded: after),
            Listing(cell: "hub-d", recorded: after),
            Listing(cell: "hub-e")
        )
        #expect(try shelf.chosen() == ["hub", "hub-c", "hub-d"], "a record needs no probe")
        #expect(throws: GroupRoster.refusal(of: "hub-b")) { try shelf.chosen("hub-b", "hub-c") }
        shelf.backups["hub-b"] = nil
        #expect(try shelf.chosen() == ["hub", "hub-c", "hub-d"])
        shelf.backups["hub-d"] = nil
        #expect(throws: RecoveryObstacles.self) { try shelf.chosen() }
    }

    @Test func withoutARecordTheNamesAreProbedAndTheListRetires() throws {
        var shelf = Shelf(Listing(cell: "hub", retired: ["hub-d"]), Listing(cell: "hub-c"), Listing(cell: "hub-d"))
        #expect(try shelf.chosen() == ["hub", "hub-c"])
        #expect(try shelf.chosen("hub-c", "hub") == ["hub", "hub-c"])
        shelf.namedCell = "hub-d"
        #expect(throws: GroupRoster.refusal(of: "hub-d")) { try shelf.chosen() }
        shelf.backups["hub"] = nil
        #expect(try GroupSelection(shelf, choosing: []).roster.plan.missing.count == 1)
    }

    @Test func anAccountReturnsToItsDataUnlessItsAccessHasChanged() {
        let histories = [
            "hub": AccountHistory(
                earlier: ["111111111111": "", "222222222222": "a", "333333333333": "a", "444444444444": ""],
                latest: ["111111111111": "changed"]
            ),
            "hub-b": AccountHistory(
                earlier: [:],
                latest: ["222222222222": "a", "333333333333": "b", "555555555555": ""]
            ),
        ]
        let fates = AccountFates(histories, canGrant: true)
        #expect(fates.returns == [.init(account: "222222222222", home: "hub", holder: "hub-b")])
        #expect(fates.stranded == [.init(account: "333333333333", home: "hub", holder: "hub-b")])
        #expect(fates.unserved == ["hub": ["444444444444"]] && fates.empty == ["hub-b": ["555555555555"]])
        #expect(fates.plan.losses.count == 2 && fates.plan.outages.count == 1 && fates.plan.steps.count == 1)
        #expect(AccountFates(histories, canGrant: false).stranded.count == 2)
        let homes = fates.homes(ofAccountsIn: "hub-b").map { "\($0.key) \($0.value)" }
        #expect(homes.sorted() == ["222222222222 hub", "333333333333 hub"] && fates.homes(ofAccountsIn: "hub") == [:])
    }

    @Test func theLaterStateDecidesWhoHasAnAccount() {
        let settlement = AccountSettlement(
            [
                .init(cell: "hub", time: 10, accounts: ["both", "still", "left"]),
                .init(cell: "hub-b", time: 20, accounts: ["both", "arrived", "offered", "new"]),
            ],
            grants: [
                "both": .init(cell: "hub"), "still": .init(cell: "hub"),
                "arrived": .init(cell: "hub", isCovered: false),
                "offered": .init(cell: "hub", destination: "hub-b"), "left": .init(cell: "east"),
                "lost": .init(cell: "hub-b"), "elsewhere": .init(cell: "east"),
                "removed": .init(cell: "hub", isCovered: false),
            ]
        )
        #expect(settlement.removals == [.init(account: "both", cell: "hub")])
        #expect(settlement.grants == [.init(account: "arrived", cell: "hub-b"), .init(account: "both", cell: "hub-b")])
        #expect(settlement.warnings.count == 2)
        #expect(settlement.warnings.first?.contains("left, which is granted to east") == true)
        #expect(settlement.warnings.last?.contains("lost is granted to hub-b") == true)
    }
}
