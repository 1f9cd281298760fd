import AdminAPI
import ArgumentParser
import EventModel
import Metering
import NodeSettings
import NodeSupport

extension TenantCommand {
    struct Usage: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "usage",
            abstract: "Report each account's events, deliveries, messages, bytes and stored byte-hours in a month.",
            discussion: scope.help(
                "Usage stays in the cell where it arose, for 13 months, also after the account has moved or was removed."
            )
        )

        @Argument(help: ArgumentHelp("Account IDs; by default all.", valueName: "account"))
        var accounts: [String] = []
        @Option(help: "The month in UTC, such as 2027-01; by default the present one.")
        var month: String?
        @Flag(help: "Report each day.")
        var daily: Bool = false
        @Flag(help: "Print CSV for a spreadsheet.")
        var csv: Bool = false
        @Flag(help: "Print JSON.")
        var json: Bool = false
        @Option(help: ArgumentHelp("Add the output of --json from another cell or an edge.", valueName: "file"))
        var add: [String] = []
        @OptionGroup var node: AdminOptions

        func validate() throws {
            if let month, UsageMonth(month) == nil {
                throw ValidationError("A month looks like 2027-01, not '\(month)'.")
            }
            if csv, json { throw ValidationError("Choose either --csv or --json.") }
            for account in accounts { try AccountID.argument(account) }
        }

        func run() async throws {
            var report: UsageReport = UsageReport(isDaily: daily, only: accounts)
            try read(from: node.client(), into: &report)
            try show(report)
        }

        /// Prints nothing unless all cells respond, because any of them may have usage of any account.
        func run(in group: LocalGroup) async throws {
            CommandScope.announce("cells \(group.names.joined(separator: ", "))")
            var report: UsageReport = UsageReport(isDaily: daily, only: accounts)
            let answers: GroupAnswers<Void> = group.ask { try read(from: $0.client(), into: &report) }
            try group.requireAll(answers, toFind: "a part of the usage")
            try show(report)
        }

        /// The first cell of a group also has the usage of `removed` cells.
        private func read(from client: AdminClient, ofRemoved removed: String? = nil, into report: inout UsageReport)
            throws
        {
            var input: UsageInput = UsageInput(UsageQuery(), isDaily: daily)
            input.cell = removed
            if accounts.count == 1 { input.query.account = AccountID(accounts[0]) }
            var others: [String] = []
            repeat {
                // The first response chooses the month, which may end while the others are read.
                input.query.month = UsageMonth(month ?? report.month)
                let page: UsageView = try client.call(\.usage, input)
                if removed == nil || !page.months.isEmpty { report.add(page) }
                others = page.removedCells ?? []
                input.query.after = page.next.flatMap { AccountID($0) }
            } while input.query.after != nil
            for cell in others { try read(from: client, ofRemoved: cell, into: &report) }
        }

        private func show(_ ofCells: UsageReport) throws {
            var report: UsageReport = ofCells
            for path in add {
                do { try report.add(json: TextFile.read(path)) } catch {
                    throw AdminClient.Failure(description: "\(path) cannot be added: \(error)")
                }
            }
            report.select()
            for line in json ? [report.json] : csv ? report.csv : report.table { print(line) }
            _ = StandardStreams.flush()
            for note in report.notes { StandardStreams.say(note) }
            guard !report.unreadable.isEmpty else { return }
            let list: String = report.unreadable.joined(separator: ", ")
            throw AdminClient.Failure(description: "the report lacks usage that is corrupt, of these accounts: \(list)")
        }
    }
}
