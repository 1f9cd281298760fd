import AdminAPI
import ArgumentParser
import EventModel
import Glibc
import NodeSupport
import Trust

extension ConfigCommand {
    struct Reload: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "reload",
            abstract: "Reload a running node's files, and print the result.",
            discussion: """
                Like SIGHUP, it applies valid changes and reports invalid ones. The exit status is 1 when something \
                was refused. If tenants would lose service or data, it says so and asks first. An earlier version \
                of a file only suspends the access that it lacks, and applies with --yes.

                Scope: node and cell. On any member, it reloads that member and the leader. Edits of accounts, keys, \
                revocation lists and delivery settings act on the cell; all other settings act on their node. In a cell \
                group, it acts on all cells.
                """
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the response as JSON.")
        var json = false

        @Flag(help: "Replace the cell's settings and declared accounts with those of this member's configuration file.")
        var overwrite: Bool = false

        @Flag(help: "Do not ask before a change that causes an outage or a loss, or that undoes a later one.")
        var yes: Bool = false

        @Flag(
            help:
                "Let go of the accounts that the identity file has dropped but cannot remove, such as moved ones. Their keys go on working."
        )
        var disown: Bool = false

        var groupOutput: GroupOutput { json ? .json : .text }

        func run(in group: LocalGroup) async throws {
            let review: SettingsReview = try review(at: group.cells.map { try $0.client() })
            try await group.each(nil, output: groupOutput) { try reload($0.client(), after: review) }
        }

        func run() async throws {
            let client: AdminClient = try node.client()
            try reload(client, after: review(at: [client]))
        }

        private func review(at clients: [AdminClient]) throws -> SettingsReview {
            let review: SettingsReview = try SettingsReview(reloading: clients, overwrites: overwrite)
            guard yes || overwrite || isatty(STDIN_FILENO) == 1 else {
                // A script's reload must still revoke keys. The cell holds back the harmful settings, and reports them as refused.
                for line in review.plan.lines { StandardStreams.say(line) }
                return SettingsReview()
            }
            try review.confirm(yes: yes)
            return review
        }

        private func member(at client: AdminClient) throws -> String {
            do { return try client.call(\.cell).node } catch let failure as AdminClient.Failure
                where failure.status == 404
            {
                throw AdminClient.Failure(
                    description:
                        "--overwrite is for a member of a cell, and this is a single node. Nothing was reloaded. "
                        + "To apply what a reload has held back, use --yes without it"
                )
            }
        }

        private func reload(_ client: AdminClient, after review: SettingsReview) throws {
            var request = try ReloadInput(json: [:])
            // No plan has what a file may do only with consent, such as going back to an earlier version.
            request.confirmed = yes ? true : review.confirmation(for: client)
            request.disown = disown ? true : nil
            if overwrite { request.overwriteFrom = .string(try member(at: client)) }
            let answer = try client.call(\.reload, request)
            for line in json ? [JSONValue.object(answer.json).text] : answer.lines { print(line) }
            if !answer.refused.isEmpty { throw ExitCode(1) }
        }
    }
}
