import AccessPolicy
import AdminAPI
import Advice
import ArgumentParser
import Authorization
import EventModel
import Explain
import Foundation
import NodeSettings
import NodeSupport

extension PolicyCommand {
    struct Explain: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "explain",
            abstract: "Say whether a principal may do something, and why; exits with 1 when it may not.",
            discussion: scope.help(
                """
                With --policy or --identity-policy, the files decide; otherwise a running node does. For a remote bus, \
                it asks that cell, and the exit status is 2 without a response.
                """
            )
        )

        @Option(help: "An account's twelve digits, the ARN of a root, user or role session, or the name of a service.")
        var principal: String

        @Option(help: "The token of the session that --principal names, so that its policies and tags count.")
        var sessionToken: String?

        @Option(help: "The action, for example events:PutEvents.")
        var action: String

        @Option(help: "The ARN of the resource, or *.")
        var resource: String

        @Option(
            parsing: .upToNextOption,
            help: "Condition keys with their values: KEY=VALUE, repeated for more values."
        )
        var context: [String] = []

        @Option(help: "The file of the resource's policy.")
        var policy: String?

        @Option(parsing: .upToNextOption, help: "Files of the principal's policies.")
        var identityPolicy: [String] = []

        @Option(help: "The file of the principal's permissions boundary.")
        var boundary: String?

        @Option(help: "The account that owns the resource, when its ARN does not say.")
        var resourceAccount: String?

        @Option(help: "The organization of the principal's account.")
        var organization: String?

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the response as JSON.")
        var json = false

        var needsNode: Bool { policy == nil && identityPolicy.isEmpty && boundary == nil }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(ofFirst: [principal, resource])]
        }

        func run() async throws {
            if let fault = AccessQuestion.fault(inResource: resource) {
                throw ValidationError("--resource: \(fault).")
            }
            if let fault = PolicyCommand.vocabulary().fault(inAction: action) {
                StandardStreams.say("warning: \(fault)")
            }
            let pairs = try contextPairs()
            let isOffline = !needsNode
            if isOffline, sessionToken != nil {
                throw ValidationError("--session-token needs a node, not policy files.")
            }
            let answer = isOffline ? try decide(pairs) : try ask(pairs)
            if json {
                print(JSONValue.object(answer.json).text)
            } else {
                if let message = answer.message { print(message) }
                for line in answer.lines { print(line) }
            }
            if answer.open { throw ExitCode(2) }
            if !answer.allowed { throw ExitCode(1) }
        }

        private func contextPairs() throws -> [(key: String, values: [String])] {
            var pairs: [(key: String, values: [String])] = []
            for text in context {
                guard let sign = text.firstIndex(of: "="), sign > text.startIndex else {
                    throw ValidationError("--context takes KEY=VALUE, not '\(text)'.")
                }
                let key = String(text[..<sign])
                let value = String(text[text.index(after: sign)...])
                if let index = pairs.firstIndex(where: { $0.key == key }) {
                    pairs[index].values.append(value)
                } else {
                    pairs.append((key, [value]))
                }
            }
            return pairs
        }

        private func ask(_ pairs: [(key: String, values: [String])]) throws -> AccessView {
            var context = JSONObject()
            for (key, values) in pairs { context[key] = .array(values.map(JSONValue.string)) }
            var input = try AccessInput.with { ($0.principal, $0.action, $0.resource) = (principal, action, resource) }
            (input.context, input.sessionToken) = (.object(context), sessionToken)
            return try node.client().call(\.access, input)
        }

        private func decide(_ pairs: [(key: String, values: [String])]) throws -> AccessView {
            let caller = try self.caller()
            var request = AuthorizationRequest(principal: caller, action: PolicyAction(action), resource: resource)
            for (key, values) in pairs {
                for value in values { request.context.add(ConditionKey(key), value) }
            }
            if !pairs.contains(where: { ["aws:currenttime", "aws:epochtime"].contains($0.key.lowercased()) }) {
                request.context.addTime(.system)
            }
            let identity = try identityPolicy.map { CompiledPolicy(try PolicyCommand.parse($0, .identity)) }
            let policies = ApplicablePolicies(
                resource: try policy.map { CompiledPolicy(try PolicyCommand.parse($0, .queue)) },
                resourceAccount: try owner(caller),
                identity: identity.isEmpty ? .none : .policies(identity),
                permissionsBoundary: try boundary.map { CompiledPolicy(try PolicyCommand.parse($0, .identity)) }
            )
            let sources: [AccountID?] =
                request.values(of: ConditionKey("aws:SourceAccount")).map { AccountID($0) }
                + request.values(of: ConditionKey("aws:SourceArn")).map { ARN($0).flatMap { AccountID($0.account) } }
            if caller.account == nil, let source = sources.compactMap(\.self).first {
                request.noteService(for: source, on: policies.resourceAccount)
            }
            let explanation = PolicyEvaluator.explain(request, under: policies)
            return AccessView(AccessExplanation(explanation, of: request))
        }

        private func caller() throws -> Principal {
            let attributes = PrincipalAttributes(organizationID: organization)
            if let account = AccountID(principal) { return .root(of: account, attributes: attributes) }
            if let known = Principal(arn: principal, attributes: attributes) { return known }
            guard principal.hasSuffix(".amazonaws.com") else {
                throw ValidationError(
                    "--principal takes an account's twelve digits, the ARN of a root, a user or a role session, "
                        + "or the name of a service."
                )
            }
            return .service(principal)
        }

        private func owner(_ caller: Principal) throws -> AccountID {
            if let resourceAccount {
                guard let account = AccountID(resourceAccount) else {
                    throw ValidationError("--resource-account takes twelve digits.")
                }
                return account
            }
            if let account = ARN(resource).flatMap({ AccountID($0.account) }) ?? caller.account { return account }
            throw ValidationError("The resource names no account; --resource-account says whose it is.")
        }
    }
}
