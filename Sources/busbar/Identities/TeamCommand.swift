import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

struct TeamCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "team",
        abstract: "Let people sign in to the console through your OpenID Connect provider.",
        discussion: "A team is a role of an account for the people with certain groups or subjects.",
        subcommands: [Put.self, List.self, Remove.self]
    )

    struct Put: ScopedCommand {
        enum Access: String, CaseIterable, ExpressibleByArgument {
            case readOnly = "read-only"
            case full, custom
        }

        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create or replace a team.",
            discussion: scope.help(
                "A person needs one of the groups, or one of the subjects. The setting `issuers` names the provider."
            )
        )

        @Argument(help: "The account ID.")
        var account: String
        @Argument(help: "The name of the team and of its role, which people see in the console.")
        var name: String
        @Option(help: "A value of the token's claim `groups`. Repeat it for further groups.")
        var group: [String] = []
        @Option(help: "The claim `sub` of one person's token. Repeat it for further people.")
        var subject: [String] = []
        @Option(
            help: "What they may do. read-only shows no payloads. With custom, the account gives the role its policies."
        )
        var access: Access = .readOnly
        @Option(help: "The longest session, in hours from 1 to 12.")
        var sessionHours: Int = 1
        @Flag(help: "Print the team as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard group.isEmpty, subject.isEmpty else { return }
            throw ValidationError("Say who is in the team, with --group or --subject.")
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            try AccountID.argument(account)
            let input: TeamInput = try .with {
                ($0.account, $0.name, $0.groups, $0.subjects) = (account, name, group, subject)
                ($0.access, $0.sessionHours) = (access.rawValue, sessionHours)
            }
            let view: PutTeamView = try node.client().call(\.putTeam, input)
            if view.isFirstRole {
                StandardStreams.say(
                    "This is the first role of account \(account). From now on, its new targets, schedules, pipes and "
                        + "functions need roles that exist. Placeholder roles that are in use keep working."
                )
            }
            guard !json else { return CommandOutput.show(view.json, as: [], isJSON: true) }
            print("The team \(name) can sign in to account \(account), with \(view.team.access) access.")
            for line in TextTable.lines([["role", view.team.role], ["people", TeamCommand.people(of: view.team)]]) {
                print(line)
            }
        }
    }

    struct List: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the teams of an account.",
            discussion: scope.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @Flag(help: "Print the list as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let view: TeamsView = try node.client().call(\.teams, AccountID.argument(account))
            guard !json else { return CommandOutput.show(view.json, as: [], isJSON: true) }
            guard !view.teams.isEmpty else { return print("Account \(account) has no teams.") }
            let rows: [[String]] = view.teams.map {
                [$0.name, $0.access, "\($0.sessionSeconds / 60) min", TeamCommand.people(of: $0)]
            }
            for line in TextTable.lines([["TEAM", "ACCESS", "SESSION", "PEOPLE"]] + rows) { print(line) }
            for team in view.teams {
                guard let fault = team.fault else { continue }
                StandardStreams.say("The team \(team.name) cannot sign in: \(fault). Put it again.")
            }
        }
    }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Remove a team with its role, and end its sessions.",
            discussion: scope.help()
        )

        @Argument(help: "The account ID.")
        var account: String
        @Argument(help: "The team's name.")
        var name: String
        @Flag(help: "Print the remaining teams as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            try AccountID.argument(account)
            let view: TeamsView = try node.client().call(
                \.removeTeam,
                .with { ($0.account, $0.name) = (account, name) }
            )
            guard !json else { return CommandOutput.show(view.json, as: [], isJSON: true) }
            print("The team \(name) is removed from account \(account), and its sessions have ended.")
        }
    }

    private static func people(of team: TeamsView.Team) -> String {
        (team.groups.map { "group \($0)" } + team.subjects.map { "subject \($0)" }).joined(separator: ", ")
    }
}
