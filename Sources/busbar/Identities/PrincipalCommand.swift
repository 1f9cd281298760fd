import AdminAPI
import ArgumentParser
import Authorization
import EventModel
import NodeSettings
import NodeSupport

struct PrincipalCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "principal",
        abstract: "List and change users and roles.",
        subcommands: [Put.self, Remove.self, List.self, Show.self]
    )

    private static func account(of arn: String) throws -> AccountID {
        let subject: IdentityFile.Subject = try IdentityFile.Subject(arn)
        guard subject.principal != nil else { throw ValidationError("'\(arn)' names no user or role.") }
        return subject.account
    }

    struct Put: IdentityEditor {
        static let configuration = CommandConfiguration(
            commandName: "put",
            abstract: "Create a user or role, or change the named fields of one.",
            discussion: scope.help()
        )

        @Argument(help: "The ARN: arn:aws:iam::ACCOUNT:user/PATH/NAME, or role/ for a role.")
        var arn: String
        @Option(parsing: .upToNextOption, help: "The files of all its identity policies.")
        var policy: [String] = []
        @Flag(help: "Remove all identity policies.")
        var noPolicies: Bool = false
        @Option(help: "The file of the permissions boundary.")
        var boundary: String?
        @Flag(help: "Remove the permissions boundary.")
        var noBoundary: Bool = false
        @Option(help: "The file of a role's trust policy.")
        var trust: String?
        @Flag(help: "Remove the trust policy.")
        var noTrust: Bool = false
        @Option(parsing: .upToNextOption, help: "Tags to set: KEY=VALUE.")
        var tag: [String] = []
        @Option(parsing: .upToNextOption, help: "The keys of tags to remove.")
        var removeTag: [String] = []
        @OptionGroup var node: IdentityOptions

        func validate() throws {
            guard !noPolicies || policy.isEmpty, !noBoundary || boundary == nil, !noTrust || trust == nil else {
                throw ValidationError("A policy cannot be both set and removed.")
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(of: PrincipalCommand.account(of: arn).description)]
        }

        func run() async throws {
            _ = try PrincipalCommand.account(of: arn)
            var input: PutPrincipalInput = try .with { $0.arn = arn }
            input.policies = policy.isEmpty && !noPolicies ? nil : try policy.map { try PolicyCommand.read($0) }
            input.boundary = try boundary.map { try PolicyCommand.read($0) }
            input.trust = try trust.map { try PolicyCommand.read($0) }
            input.noBoundary = noBoundary ? true : nil
            input.noTrust = noTrust ? true : nil
            input.tags = tag.isEmpty ? nil : try tag.map(Self.tag)
            input.removeTags = removeTag.isEmpty ? nil : removeTag
            let view: IdentityChangeView = try node.place().change(\.putPrincipal, input)
            let given: IdentityFile.Principal = IdentityFile.Principal(
                kind: "",
                name: "",
                path: "",
                tags: [:],
                policies: input.policies ?? [],
                boundary: input.boundary,
                trust: input.trust,
                keys: []
            )
            let vocabulary = PolicyCommand.vocabulary()
            for advice in given.declaredPolicies().flatMap({ $0.warnings(with: vocabulary) }) {
                if node.json { StandardStreams.say("warning: \(advice)") } else { print("warning: \(advice)") }
            }
            node.report(view, arn, is: "stored")
        }

        private static func tag(_ text: String) throws -> PrincipalTag {
            guard let sign = text.firstIndex(of: "="), sign > text.startIndex else {
                throw ValidationError("--tag takes KEY=VALUE, not '\(text)'.")
            }
            return try .with { ($0.key, $0.value) = (String(text[..<sign]), String(text[text.index(after: sign)...])) }
        }
    }

    struct Remove: IdentityEditor {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a user or a role with its keys.",
            discussion: scope.help()
        )

        @Argument(help: "The ARN.")
        var arn: String
        @OptionGroup var node: IdentityOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(of: PrincipalCommand.account(of: arn).description)]
        }

        func run() async throws {
            _ = try PrincipalCommand.account(of: arn)
            node.report(try node.place().change(\.removePrincipal, .with { $0.arn = arn }), arn, is: "removed")
        }
    }

    struct List: IdentityLister {
        static let listName: String = "principals"
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List all users and roles, and what has made them.",
            discussion: scope.help()
        )

        @Argument(help: "Only those of this account.")
        var account: String?
        @OptionGroup var node: IdentityOptions

        func entries(at place: IdentityPlace) throws -> [ListEntry] {
            try place.principals(IdentityQuery(account: account.map { try AccountID.argument($0) })).map {
                let origin: String = "\($0.origin)\($0.isHidden ? ", hidden" : "")"
                return ListEntry(
                    json: $0.json,
                    line: "\($0.arn): \($0.policyCount) policies, \($0.keyCount) keys, \(origin)"
                )
            }
        }
    }

    struct Show: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Show a principal's tags and policies as they are in force.",
            discussion: scope.help()
        )

        @Argument(help: "The ARN.")
        var arn: String
        @OptionGroup var node: IdentityOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(of: PrincipalCommand.account(of: arn).description)]
        }

        func run() async throws {
            guard let principal = try node.place().principals(IdentityQuery(id: arn)).first else {
                throw ValidationError("There is no principal '\(arn)'.")
            }
            guard !node.json else { return CommandOutput.show(principal.json, as: [], isJSON: true) }
            for tag in principal.tags { print("tag \(tag.key)=\(tag.value)") }
            for policy in principal.policies ?? [] { StandardStreams.printDocument("\(policy.name):\n\(policy.text)") }
        }
    }
}
