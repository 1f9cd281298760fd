import AccessReview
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
            abstract: "Create a team, or replace what the options name.",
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
        @Flag(help: "Remove the team's groups.")
        var noGroups: Bool = false
        @Flag(help: "Remove the team's subjects.")
        var noSubjects: Bool = false
        @Option(
            help: """
                What they may do. A new team is read-only, which shows no payloads. With custom, the account gives the role its \
                policies.
                """
        )
        var access: Access?
        @Option(help: "The longest session, in hours from 1 to 12. A new team has 1.")
        var sessionHours: Int?
        @Flag(help: "Do not ask before further people get access that --access does not name.")
        var yes: Bool = false
        @Flag(help: "Print the team as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard noGroups && !group.isEmpty || noSubjects && !subject.isEmpty else { return }
            throw ValidationError("Groups or subjects cannot be both set and removed.")
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let client: AdminClient = try node.client()
            let teams: [TeamsView.Team] = try client.call(\.teams, AccountID.argument(account)).teams
            let present: TeamsView.Team? = teams.first { $0.name.lowercased() == name.lowercased() }
            let input: TeamInput = try input(after: present)
            try Confirmation.review(change(from: present, to: input), yes: yes)
            let view: PutTeamView = try client.call(\.putTeam, input)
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

        private func input(after present: TeamsView.Team?) throws -> TeamInput {
            var team: TeamInput = try .with {
                $0.account = account
                $0.name = name
            }
            team.groups = group.isEmpty && !noGroups ? present?.groups ?? [] : group
            team.subjects = subject.isEmpty && !noSubjects ? present?.subjects ?? [] : subject
            team.access = access?.rawValue ?? present?.access ?? Access.readOnly.rawValue
            team.sessionHours = sessionHours ?? max((present?.sessionSeconds ?? 0) / 3_600, 1)
            guard team.groups != [] || team.subjects != [] else {
                throw ValidationError("Say who is in the team, with --group or --subject.")
            }
            return team
        }

        /// Further people ask for read-only access, unless `--access` names another.
        private func change(from present: TeamsView.Team?, to team: TeamInput) -> AccessChange {
            func entries(_ groups: [String]?, _ subjects: [String]?, _ access: String?) -> Set<AccessEntry> {
                let people: [String] = (groups ?? []).map { "group \($0)" } + (subjects ?? []).map { "subject \($0)" }
                return Set(
                    people.map { AccessEntry(.right, holder: $0, item: "\(access ?? "") access to account \(account)") }
                )
            }
            let named: Set<AccessEntry> = entries(team.groups, team.subjects, (access ?? .readOnly).rawValue)
            return AccessChange(
                before: entries(present?.groups, present?.subjects, present?.access),
                after: entries(team.groups, team.subjects, team.access),
                request: AccessIntent(adds: named, replaces: [.init(.right)])
            )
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
