import AccessPolicy
import AccessReview
import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import Trust

extension GuardrailCommand {
    struct Put: ScopedCommand {
        static let scope: CommandScope = .firstCell
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "put",
            abstract: "Create a guardrail, replace its policy, or attach or detach it.",
            discussion: scope.help(
                """
                What you do not name stays. It asks before a new policy denies less, and before it stores an attachment \
                that binds no known account. \(GuardrailCommand.reach)
                """
            )
        )

        @Argument(help: "The name, which tenants see in refusals.")
        var name: String
        @Argument(help: "The policy document as JSON; - for standard input. Without it, the present policy stays.")
        var file: String?
        @Option(
            help:
                "Also bind an organization like o-acme, a path like o-acme/r-1/ou-2, or an account. Repeat it for several."
        )
        var attach: [String] = []
        @Option(help: "Remove an attachment. Repeat it for several.")
        var detach: [String] = []
        @Flag(help: "Do not ask.")
        var yes: Bool = false
        @Flag(
            help: "Store nothing, and list the existing routes that it would stop: in this cell, or in all of a group."
        )
        var dryRun: Bool = false
        @Flag(help: "Print the list of --dry-run as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            if file == nil, attach.isEmpty, detach.isEmpty, !dryRun {
                throw ValidationError("Name a policy file, or use --attach or --detach.")
            }
            for text in attach + detach where TypedAccount.meant(by: text) != nil { try AccountID.argument(text) }
            if json, !dryRun { throw ValidationError("--json needs --dry-run.") }
        }

        /// Throws unless the policy and the attachments are valid.
        func input() throws -> GuardrailEditInput {
            let policy: String? = try file.map { file in
                do { return try TextFile.read(file, limit: .document) } catch {
                    throw ValidationError("\(file) cannot be read: \(error)")
                }
            }
            let input = GuardrailEditInput(name: name, policy: policy, attach: attach, detach: detach)
            do { _ = try input.edit() } catch let refusal as AdminRefusal {
                throw AdminClient.Failure(description: refusal.text)
            }
            if let fault = policy.flatMap({ Guardrail(name: name, attachments: [], document: $0).contentFault }) {
                throw AdminClient.Failure(description: fault)
            }
            return input
        }

        /// A dry run asks all cells itself.
        func run(in group: LocalGroup) async throws {
            if dryRun { return try await run() }
            // Standard input can be read only once.
            if file != nil, file != "-" { GuardrailDryRun.warnOfOpenings(by: try input().edit(), in: group) }
            try await run(on: cells(in: group), of: group)
        }

        func run() async throws {
            var input: GuardrailEditInput = try input()
            let edit: GuardrailEdit = try input.edit()
            if dryRun { return try await GuardrailDryRun.run(edit, node: node, json: json) }
            let client: AdminClient = try node.client()
            let preview: GuardrailPreview = try client.call(\.previewGuardrail, input)
            let former: Guardrail? = preview.present?.guardrail
            let next: Guardrail = try edit.applied(to: former)
            for line in preview.opened { StandardStreams.say("Warning: \(line)") }
            if !preview.unmatched.isEmpty {
                try Confirmation.ask(
                    consequences: preview.unmatched,
                    question: "Store it for accounts that will follow?",
                    yes: yes
                )
            }
            try Confirmation.review(GuardrailAccess.change(from: former, to: next, by: edit), yes: yes)
            if input.policy != nil { input.expectedPolicy = former?.document ?? "" }
            let view: GuardrailChangeView = try client.call(\.editGuardrail, input)
            print("Guardrail \(name) is \(next.attachments.isEmpty ? "attached to nothing" : "in force").")
            try GuardrailCommand.conclude(view)
        }
    }
}
