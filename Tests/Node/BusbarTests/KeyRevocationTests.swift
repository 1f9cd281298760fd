import EventModel
import Foundation
import Replication
import Testing

@testable import AdminAPI
@testable import NodeSettings

/// What the files of a single node can do to secrets that are revoked, and to accounts that nobody has agreed to remove.
@Suite struct KeyRevocationTests {
    private let bench: ReloadBench
    private let all: [String]
    private var renamed: String { bench.configuration.replacing("id: OTHER", with: "id: RENAMED") }
    private var withoutOther: String { String(bench.configuration.split(separator: "  - id: \"444455556666\"")[0]) }
    private var others: [String] { all.filter { $0 != "OTHER" } }

    init() throws {
        bench = try ReloadBench()
        all = bench.keys
    }

    @Test(arguments: [IdentityChange.KeyAction.delete, .deactivate])
    func aRevokedSecretGetsNoOtherID(action: IdentityChange.KeyAction) throws {
        try bench.run(.changeKey(id: "OTHER", action))
        let second = bench.configuration + "      - {id: SECOND, secret: 0123456789abcdef-6}\n"
        let elsewhere = withoutOther + "  - {id: \"999900001111\", keys: [{id: NEW, secret: 0123456789abcdef-6}]}\n"
        for text in [second, renamed, elsewhere] {
            #expect(try bench.reload(text).count == 1 && bench.keys == others)
        }
    }

    @Test(arguments: [IdentityChange.KeyAction.delete, .deactivate])
    func aWaitingCommandFollowsARenamedKey(action: IdentityChange.KeyAction) throws {
        try bench.restart(renamed, queuing: .changeKey(id: "OTHER", action))
        #expect(bench.keys == others)
    }

    @Test func keysThatShareASecretAreRevokedOneByOneAndCanBeRenamed() throws {
        let shared = bench.configuration.replacing("abcdef-5", with: "abcdef-6")
        #expect(try bench.apply(shared).isEmpty)
        try bench.run(.changeKey(id: "BOB", .delete))
        for (text, id) in [(shared.replacing("id: OTHER", with: "id: RENAMED"), "RENAMED"), (shared, "OTHER")] {
            // The way back is an earlier file.
            #expect(try bench.apply(text).isEmpty == (id == "RENAMED") && bench.reload(text).isEmpty)
            #expect(bench.keys == (others.filter { $0 != "BOB" } + [id]).sorted())
        }
        #expect(try bench.apply(shared.replacing("id: BOB", with: "id: BOB2")).count == 1)
        #expect(!bench.keys.contains("BOB2"))
    }

    @Test func aRenamingBesideAnErrorLosesNoSecret() throws {
        #expect(try bench.apply(renamed + "    typo: 1\n").count == 1 && bench.keys == others)
        #expect(try bench.apply(renamed).isEmpty && bench.keys.contains("RENAMED"))
    }

    @Test func aConfigurationWithoutAccountsDeletesNothing() throws {
        let blank = String(bench.configuration.split(separator: "accounts:")[0])
        let ofIdentityFile = ["CAROL1", "CAROL2", "SEALED"]
        #expect(try bench.apply(blank).count == 2 && bench.keys == ofIdentityFile)
        #expect(try bench.reload(blank + "accounts: []").count == 2 && bench.keys == ofIdentityFile)
        #expect(try bench.restart(blank).count == 2 && bench.keys == ofIdentityFile)
        #expect(try bench.apply(bench.configuration).isEmpty && bench.keys == all)
    }

    @Test func theKeysOfAMissingAccountAreSuspendedUntilItsRemovalIsConfirmed() throws {
        let former = bench.files.state
        #expect(try bench.restart(withoutOther).count == 1 && bench.keys == others)
        #expect(try bench.account("444455556666").keys.isEmpty)
        #expect(
            StateChanges.lines(from: former, to: bench.files.state)
                == ["access key OTHER: suspended by the file of \(bench.files.files.configuration.node)"]
        )
        #expect(try bench.apply(bench.configuration).isEmpty && bench.keys == all)
        try bench.apply(withoutOther)
        #expect(try bench.reload(withoutOther).isEmpty)
        #expect(try bench.reload(bench.configuration).count == 1 && bench.keys == others)
    }

    @Test func aSuspendedKeyCanBeRevoked() throws {
        try bench.apply(withoutOther)
        try bench.run(.changeKey(id: "OTHER", .deactivate))
        #expect(try bench.apply(bench.configuration).isEmpty && bench.keys == others)
    }

    @Test func anEarlierSecretAtARestartStaysDeadAndSuspendsTheCurrentOne() throws {
        let newest = bench.configuration.replacing("abcdef-6", with: "abcdef-7")
        try bench.apply(newest)
        #expect(try bench.restart(bench.configuration).count == 1 && bench.keys == others)
        #expect(try bench.reload(bench.configuration).count == 1 && bench.keys == others)
        #expect(try bench.restart(newest).isEmpty)
        #expect(try bench.account("444455556666").keys.map(\.secret) == ["0123456789abcdef-7"])
        #expect(!bench.files.state.entries.values.contains { $0.contains("0123456789abcdef-") })
    }

    @Test func reportsTellWhatHasHappenedAndWhatHasMadeAKey() throws {
        try bench.run(.createKey(IdentityFile.Subject("444455556666"), clientToken: nil))
        let former = bench.files.state
        try bench.run(.changeKey(id: "SEALED", .deactivate))
        try bench.apply(withoutOther)
        let lines = StateChanges.lines(from: former, to: bench.files.state)
        #expect(lines.prefix(2) == ["access key OTHER: removed", "access key SEALED: deactivated"])
        #expect(lines.count == 3 && lines.last?.hasPrefix("account 444455556666: stays") == true)
        let keys = KeysView(try bench.files.book().identities, IdentityQuery(account: nil)).keys
        #expect(
            Set(keys.map { "\($0.account.prefix(4)) \($0.origin)" }) == [
                "1111 configuration", "4444 operator", "7777 file",
            ]
        )
    }
}
