import AdminAPI
import Backups
import EventModel
import Foundation
import Metering
import NodeSettings
import NodeSupport
import Trust

/// `busbar cell retire` for a cell of this machine's group. Each step can be repeated, also on another machine.
struct CellRemoval {
    private struct Move {
        let account: String
        let destination: String
    }

    private let name: String
    private let group: LocalGroup
    private let isForced: Bool
    private let isAgreed: Bool
    private let issuer: AdminClient

    private static let leaderLimit: Duration = .seconds(30)

    init(of name: String, from group: LocalGroup, isForced: Bool, isAgreed: Bool) throws {
        precondition(name != group.names[0], "the first cell stays")
        self.name = name
        self.group = group
        self.isForced = isForced
        self.isAgreed = isAgreed
        issuer = try group.first.client()
    }

    /// The cells that take its accounts.
    private var others: LocalGroup { group.without(group.leaving + [name]) }

    func run() async throws {
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        let isRemoved: Bool = group.record?.state(of: name) == .removed
        if !isRemoved {
            if let client = try await servingMember() {
                try await empty(through: client)
            } else {
                try confirmWithoutMember()
            }
        }
        // The cell is empty, or the operator has agreed to the rest.
        for warning in try retirement(isConfirmed: true, force: true).warnings {
            StandardStreams.say("Warning: \(warning)")
        }
        print("Cell \(name) is retired.")
        if !isRemoved {
            print("Earlier backups cannot restore its accounts. If you back up to directories, do so now.")
        }
        try await MachineCleanup(of: name, in: group).run()
        let machines: [String] = group.record?.machines.filter { $0.cells.contains(name) }.map(\.name) ?? []
        guard machines.count > 1 else { return }
        print(
            "On the other machines, its nodes leave the shared ports by themselves. "
                + "To free their memory, run `busbar cell retire \(name)` there too."
        )
    }

    private func retirement(isConfirmed: Bool, force: Bool) throws -> RetireView {
        var input: RetireInput = try .with { $0.cell = name }
        input.confirm = isConfirmed ? true : nil
        input.force = force ? true : nil
        return try issuer.callUntilDecided(\.retire, input)
    }

    /// This machine's node of the cell; nil if it does not run. A failover must not pass for a cell that is lost.
    private func servingMember() async throws -> AdminClient? {
        guard let client = try group.cells.first(where: { $0.name == name })?.client(), client.isListening else {
            return nil
        }
        let deadline: ContinuousClock.Instant = .now + (isForced ? .zero : Self.leaderLimit)
        while try client.ifAvailable(\.cell)?.active == nil {
            guard .now >= deadline else {
                try await Task.sleep(for: .milliseconds(250))
                continue
            }
            if isForced { return nil }
            throw JoinFailure(
                "cell \(name) has no leader, so its accounts cannot move. Repair it, or add --force to give them up"
            )
        }
        return client
    }

    /// Whether the operator has taken the cell's files off this machine. A cell that is only stopped, or runs elsewhere, has usage.
    private var isCleared: Bool {
        guard !group.cells.contains(where: { $0.name == name }) else { return false }
        let members: [GroupRecord.Machine] = group.record?.machines.filter { $0.cells.contains(name) } ?? []
        return members.isEmpty
            || members.contains { machine in group.cells.contains { machine.node(in: $0.name) == $0.node } }
    }

    /// The issuing cell refuses a cell that runs elsewhere with accounts.
    private func confirmWithoutMember() throws {
        var plan: ChangePlan = try retirement(isConfirmed: false, force: isForced).plan
        let granted: [String] =
            try issuer.read(\.registry).entries.first { $0.name == name && $0.role == .cell }?.accounts ?? []
        guard isForced || granted.isEmpty || !group.leaving.contains(name) else {
            throw JoinFailure(
                "cell \(name) may still have \(ChangePlan.naming(granted.compactMap { AccountID($0) })), and does not serve on "
                    + "this machine. Start it, or add --force to give them up"
            )
        }
        guard isForced || isCleared else {
            throw JoinFailure(
                "cell \(name) does not serve on this machine, so its usage cannot be kept. Start it, or run the command on a "
                    + "machine on which it serves. If the cell is lost, add --force"
            )
        }
        plan.missing.append("the usage of \(name), which does not serve on this machine. Later bills lack it")
        try Confirmation.review(plan, question: "Retire cell \(name)?", yes: isAgreed)
    }

    /// Asks the operator, moves the accounts away, and hands the usage to the first cell.
    private func empty(through client: AdminClient) async throws {
        try await awaitMoves(at: client)
        let accounts: [String] = try client.callUntilDecided(\.accounts, NoInput()).accounts
        let moves: [Move] = isForced ? [] : try await planMoves(of: accounts, at: client)
        try Confirmation.review(plan(for: accounts, moves), question: "Retire cell \(name)?", yes: isAgreed)
        var input: LeavingInput = try .with { $0.cell = name }
        input.leaving = true
        _ = try issuer.callUntilDecided(\.setLeaving, input)
        var open: [Move] = moves
        repeat {
            for move in open { try await perform(move, at: client) }
            if !isForced { try await awaitArrivals() }
            try keepUsage(from: client)
            // A tenant may have been added, or have begun to move there, before the cell was marked.
            let left: [String] = isForced ? [] : try client.callUntilDecided(\.accounts, NoInput()).accounts
            open = try await planMoves(of: left, at: client)
        } while !open.isEmpty
    }

    /// The source of a move deletes the account once this cell has committed it.
    private func awaitArrivals() async throws {
        var told: [AccountID] = []
        while true {
            let grants: [GrantListing.Account] = try issuer.callUntilDecided(\.grants, NoInput()).accounts
            let arriving: [AccountID] = try grants.filter { $0.destination == name }.compactMap { grant in
                guard let account = AccountID(grant.account) else { return nil }
                // The grant outlasts a move that was undone by up to an hour. Only a source in the group can be asked.
                let source: AdminClient? = try group.cells.first { $0.name == grant.cell }?.client()
                let state: MoveView.State? = try source?.ifAvailable(\.moveStatus, account)?.state
                return state ?? .moving == .moving ? account : nil
            }
            guard !arriving.isEmpty else { return }
            if arriving != told {
                StandardStreams.say(
                    "Waiting for the move of \(ChangePlan.naming(arriving)) to \(name). If a cell outside of the group has undone it, "
                        + "that takes up to an hour."
                )
            }
            told = arriving
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func plan(for accounts: [String], _ moves: [Move]) -> ChangePlan {
        var plan: ChangePlan = ChangePlan()
        if isForced, !accounts.isEmpty {
            plan.outages = [
                "no cell serves \(ChangePlan.naming(accounts.compactMap { AccountID($0) })), whose data is not moved"
            ]
        }
        plan.losses = [
            "cell \(name) is gone for good, with the data of its removed tenants, and cannot be recovered from its backups"
        ]
        for cell in others.names {
            let moving: [AccountID] = moves.filter { $0.destination == cell }.compactMap { AccountID($0.account) }
            if !moving.isEmpty { plan.steps.append("Cell \(cell) gets \(ChangePlan.naming(moving))") }
        }
        if !moves.isEmpty { plan.losses.append("its accounts cannot go back to a time before their move") }
        if !moves.isEmpty { plan.steps.append("Each account is frozen during its move") }
        plan.steps.append("Cell \(group.names[0]) keeps the usage of \(name)")
        return plan
    }

    /// An earlier run may have left a move in flight.
    private func awaitMoves(at client: AdminClient) async throws {
        let accounts: [String] = try client.callUntilDecided(\.accounts, NoInput()).accounts
        for account in isForced ? [] : accounts.compactMap({ AccountID($0) }) {
            var told: String = ""
            while case let view = try client.callUntilDecided(\.moveStatus, account), view.state == .moving {
                let line: String = AccountCommand.Move.line(view)
                if line != told { StandardStreams.say(line) }
                told = line
                try await Task.sleep(for: .milliseconds(500))
            }
        }
    }

    /// Throws unless all accounts can move.
    private func planMoves(of accounts: [String], at client: AdminClient) async throws -> [Move] {
        guard !accounts.isEmpty else { return [] }
        var placement: TenantPlacement = try await TenantPlacement.measure(others)
        let moves: [Move] = accounts.map { Move(account: $0, destination: placement.next()) }
        var obstacles: [String] = []
        for move in moves {
            var input: MoveInput = try .with { $0.account = move.account }
            input.to = move.destination
            let view: MoveCheckView = try client.callUntilDecided(\.checkMove, input)
            obstacles += (view.obstacles + view.gaps).map { "account \(move.account), to \(move.destination): \($0)" }
        }
        guard obstacles.isEmpty else {
            let advice: String = "Correct that, or move them with `busbar account move`, and run the command again."
            throw RecoveryObstacles(
                "cell \(name) keeps accounts that cannot move:",
                Array(obstacles.prefix(20)),
                advice: [advice]
            )
        }
        return moves
    }

    private func perform(_ move: Move, at client: AdminClient) async throws {
        let view: MoveView = try await AccountCommand.Move.follow(move.account, to: move.destination, at: client) {
            print($0)
        }
        guard view.state == .moved else {
            throw JoinFailure("account \(move.account) has not moved, so \(name) stays. Run the command again")
        }
    }

    private func keepUsage(from client: AdminClient) throws {
        let present: UsageView = try client.callUntilDecided(\.usage, UsageInput(UsageQuery(), isDaily: false))
        for month in Set(present.months + [present.month]).sorted() {
            var query: UsageQuery = UsageQuery(month: UsageMonth(month))
            repeat {
                let page: UsageView = try client.callUntilDecided(\.usage, UsageInput(query, isDaily: true))
                for account in page.unreadable {
                    StandardStreams.say("Warning: the usage of \(account) in \(month) is corrupt.")
                }
                for start in stride(from: 0, to: page.accounts.count, by: RemovedUsageInput.maximumAccounts) {
                    var input: RemovedUsageInput = try .with { $0.cell = name }
                    input.month = month
                    input.accounts = Array(page.accounts[start...].prefix(RemovedUsageInput.maximumAccounts))
                    _ = try issuer.callUntilDecided(\.keepUsage, input)
                }
                query.after = page.next.flatMap { AccountID($0) }
            } while query.after != nil
        }
    }
}
