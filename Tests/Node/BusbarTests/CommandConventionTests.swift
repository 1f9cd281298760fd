import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import Testing

@testable import busbar

/// A runnable command, as its help describes it.
private struct Described {
    let path: [String]
    let type: any ParsableCommand.Type
    let arguments: [JSONObject]

    var name: String { path.joined(separator: " ") }

    /// Describing all commands takes seconds, so the tests share it.
    static let all = Result { try describeAll() }

    private static func describeAll() throws -> [Described] {
        func leaves(_ type: any ParsableCommand.Type, _ help: JSONObject, _ path: [String]) -> [Described] {
            let objects = { (field: String) in (help[field]?.array ?? []).compactMap(\.object) }
            let inner = type.configuration.subcommands
            if inner.isEmpty { return [Described(path: path, type: type, arguments: objects("arguments"))] }
            return zip(inner, objects("subcommands")).flatMap { leaves($0, $1, path + [$0._commandName]) }
        }
        let dump = try JSONValue(parsing: BusbarCommand._dumpHelp())
        return leaves(BusbarCommand.self, dump.object?["command"]?.object ?? [:], [])
    }

    static func name(of argument: JSONObject) -> String {
        argument["preferredName"]?.object?["name"]?.string ?? argument["valueName"]?.string ?? ""
    }

    /// The help of an argument; nil if the command lacks it.
    func help(_ option: String) -> String? {
        arguments.first { Self.name(of: $0) == option }.map { $0["abstract"]?.string ?? "" }
    }

    /// The command with a value for each argument that it requires.
    func parse(_ options: [String]) throws -> any ParsableCommand {
        let samples = ["event": "5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00", "from": "2030-01-01"]
        // `explain` needs its event, unless an option replaces it.
        let needed = arguments.filter {
            $0["isOptional"] == false || $0["kind"] == "positional" && Self.name(of: $0) == "event"
        }
        let required = needed.flatMap { argument in
            let name = Self.name(of: argument)
            return (argument["kind"] == "option" ? ["--\(name)"] : []) + [samples[name] ?? "sample"]
        }
        return try type.parseAsRoot(required + options)
    }
}

/// What all commands have in common (docs/reference/command-line.md). A new command is covered by itself.
@Suite struct CommandConventionTests {
    /// The commands without `--json`. They change something and say that they have, or run for a long time.
    private static let actions = """
        serve, init, join, drain, function run, simulate, bench uplinks, cell add, cell remove, cell hand-over, \
        cell may-restart, cell restart, cell go-alone, cell revoke-token, cell revoke, cell gateway, \
        cell set-address, cell retire, cell force-purge, cluster leave, cluster keys rotate, cluster grow, \
        cluster update-pods, edge revoke, fleet apply, fleet resume, fleet rollback, fleet remove, guardrail remove, \
        guardrail place, network put, network remove, rotate admin-token, rotate root-key, rotate node-ca, \
        rotate edge-ca, rotate root-ca, rotate cancel, encryption enable, encryption rotate, backup enable, \
        backup disable, kit write, kit replace, kit rehearsed, kit restore, recover, restore, promote, export, \
        store repair
        """.components(separatedBy: ", ")
    /// Their output is a file for another program.
    private static let files = ["env", "metrics", "edge crl"]
    /// An operator's commands that have no account in which to look for a name.
    private static let withoutAccount = ["policy", "principal", "key"]
    private static let tenantOptions = ["endpoint", "profile", "region"]

    private static func breaches(of command: Described, model: Described) -> [String] {
        let group = BusbarCommand.configuration.groupedSubcommands.first {
            $0.subcommands.contains { $0._commandName == command.path[0] }
        }
        let (isTenants, isOperators) = (command.help("profile") != nil, command.help("admin") != nil)
        let needsARN = command.arguments.compactMap { $0["abstract"]?.string }.contains {
            $0.contains("ARN") && !$0.lowercased().contains("name") && !$0.contains("ID")
        }
        let typo = command.path.dropLast() + [command.path[command.path.count - 1] + "x", "--profile", "a"]
        let mistake = { (words: [String]) in CommandLineMistake(words, isParsed: false)?.description ?? "" }
        let conventions: KeyValuePairs<String, Bool> = [
            "has --json, or is listed as an action":
                command.help("json") != nil || (actions + files).contains(command.name),
            "finds a tenant with the shared options":
                !isTenants
                || tenantOptions.allSatisfy { command.help($0) == model.help($0) } && command.help("ca") != nil,
            "is a SharedCommand if it serves both": !(isTenants && isOperators)
                || command.type is any SharedCommand.Type,
            "takes a name wherever it takes an ARN": !needsARN || withoutAccount.contains(command.path[0]),
            "is in a group of the help, and not among the operators' if tenants run it":
                group.map { !isTenants || !$0.name.hasPrefix("Operator") } ?? false,
            "is suggested for a typo": mistake(Array(typo)).contains("Did you mean `busbar \(command.name)`?"),
            "tells a tenant that it is for operators":
                mistake(command.path + ["--profile", "a"]).contains("is for operators") == (isOperators && !isTenants),
        ]
        return conventions.filter { !$0.value }.map { "busbar \(command.name): \($0.key)" }
    }

    @Test func everyCommandFollowsTheConventions() throws {
        let commands = try Described.all.get()
        let model = try #require(commands.first { $0.name == "map" })
        #expect(commands.flatMap { Self.breaches(of: $0, model: model) } == [])
        let missing = (Self.actions + Self.files).filter { name in !commands.contains { $0.name == name } }
        #expect(missing == [], "the lists name commands that do not exist")
    }

    @Test func theCommandLineGoesBeforeTheSurroundings() throws {
        let places = [["BUSBAR_ADMIN": "http://a"], ["AWS_ENDPOINT_URL": "http://b"]].map {
            Caller.Surroundings(environment: $0, folder: "/nonexistent", hasDevelopmentNode: { true })
        }
        let commands = try Described.all.get().filter { $0.type is any SharedCommand.Type }
        func callers(_ name: String, _ options: String) throws -> [Caller] {
            let words = options.split(separator: " ").map(String.init)
            let parsed = try commands.first { $0.name == name }?.parse(words) as? any SharedCommand
            return places.compactMap { parsed?.caller(in: $0) }
        }
        let (tenant, admin, either): ([Caller], [Caller], [Caller]) = (
            [.tenant, .tenant], [.operator, .operator], [.operator, .tenant]
        )
        var cases = [
            ("dlq list", "--account 111122223333", admin), ("dlq list", "--subscriptions", tenant),
            ("map", "--full", admin), ("map", "--region eu-west-1", tenant), ("tail", "--region eu-west-1", either),
            ("tail", "--from start", tenant), ("tail", "--account 111122223333", admin),
        ]
        for name in commands.map(\.name) {
            cases += [
                (name, "", name == "dlq keep" ? tenant : either), (name, "--profile a", tenant),
                (name, "--endpoint http://c", tenant), (name, "--admin http://c", admin), (name, "--config c", admin),
            ]
        }
        #expect(try cases.filter { try callers($0.0, $0.1) != $0.2 }.map { "\($0.0) \($0.1)" } == [])
    }

    @Test func theOperatorsVariablesAndFilesGoBeforeThoseOfAWS() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let key = "aws_access_key_id = K\naws_secret_access_key = S\n"
        let node = { (token: String) in
            "admin:\n  port: 9\n  users: [{name: a, role: operator, tokenFile: \(folder)/\(token)}]\n"
        }
        for (path, text) in [
            "profiles": "[profile team]\n\(key)endpoint_url = http://a\n[profile cloud]\n\(key)",
            "default": "[default]\n\(key)endpoint_url = http://a\n", "token": "t", "own/a.yaml": node("token"),
            "other/a.yaml": node("hidden"),
        ] {
            let file = URL(fileURLWithPath: "\(folder)/\(path)")
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try text.write(to: file, atomically: false, encoding: .utf8)
        }
        let team = ["AWS_PROFILE": "team"]
        // The variables, the folder of the nodes, and the caller without and with a development node.
        let cases: [([String: String], String, [Caller])] = [
            ([:], "none", [.operator, .operator]), (team, "none", [.tenant, .tenant]),
            (team, "own", [.operator, .operator]), (team, "other", [.tenant, .tenant]),
            (team.merging(["BUSBAR_ADMIN": "http://b"]) { $1 }, "none", [.operator, .operator]),
            (team.merging(["BUSBAR_CONFIG": "b.yaml"]) { $1 }, "none", [.operator, .operator]),
            (["AWS_ENDPOINT_URL": "http://a"], "none", [.tenant, .tenant]),
            (["AWS_PROFILE": "cloud"], "none", [.tenant, .operator]),
            (["AWS_PROFILE": "missing"], "none", [.tenant, .tenant]),
            (["AWS_CONFIG_FILE": "\(folder)/default"], "none", [.tenant, .operator]),
        ]
        for (variables, nodes, expected) in cases {
            let environment = ["HOME": folder, "AWS_CONFIG_FILE": "\(folder)/profiles"].merging(variables) { $1 }
            let found = [false, true].map { runs in
                Caller.Surroundings(
                    environment: environment,
                    folder: "\(folder)/\(nodes)",
                    hasDevelopmentNode: { runs }
                )
                .caller
            }
            #expect(found == expected, "\(variables) \(nodes)")
        }
    }

    @Test(arguments: [
        ("subscripton list --profile x", "`busbar` has no command 'subscripton'. Did you mean `busbar subscription`?"),
        ("help subscripton", "Did you mean `busbar subscription`?"),
        ("redrive q", "Did you mean `busbar dlq redrive`?"),
        ("subscr list", "Did you mean `busbar subscription`?"), ("dlq show q", "It has list, peek, redrive"),
        ("frobnicate", "See `busbar --help`."), ("--profile=x dlq list", "--profile must follow the command"),
        ("bus list --admin x", "is for tenants, and takes no --admin"), ("backup /var/backups --nonsense", nil),
        ("dlq list --nonsense", nil), ("dlq", nil), ("--version", nil),
    ])
    func aMistakeGetsItsTrueCause(line: String, cause: String?) {
        let mistake = CommandLineMistake(line.split(separator: " ").map(String.init), isParsed: false)
        #expect(cause.map { mistake?.description.contains($0) == true } ?? (mistake == nil), "\(mistake as Any)")
    }

    @Test(arguments: [
        ("See `busbar dlq list`.", "See `busbar dlq list --profile 'my team'`."),
        ("  busbar subscription resume a", "  busbar subscription resume a --profile 'my team'"),
        ("Then send it: busbar dlq redrive q", "Then send it: busbar dlq redrive q --profile 'my team'"),
        (
            #"`aws --endpoint-url "$AWS_ENDPOINT_URL" sqs list-queues`"#,
            "`aws --endpoint-url http://node --profile 'my team' sqs list-queues`"
        ),
        (#"allow it: aws --endpoint-url "$AWS_ENDPOINT_URL" events put-permission --event-bus-name b"#, nil),
        ("`busbar subscription pause` holds them.", nil), ("Run `busbar doctor`.", nil),
        ("`busbar map --profile b`", nil), ("  busbar subscription allow b --account 111122223333", nil),
    ])
    func aSuggestedCommandGetsTheCallersOptions(line: String, expected: String?) {
        var next = NextCommands()
        (next.root, next.running) = (BusbarCommand.self, ["subscription", "create"])
        next.use(AWSSettings.Choice(profile: "my team"), endpoint: "http://node")
        #expect(next.completing(line) == expected ?? line)
    }

    @Test(arguments: [
        ("shipping", "shipping is the name of your webhook (API destination)."), ("alrams", "Did you mean alarms?"),
        ("shiping", "Did you mean your webhook (API destination) shipping?"), ("alarms", nil), ("nothing", nil),
    ])
    func aMissingResourceIsSoughtAmongAllKinds(name: String, start: String?) {
        let names: [ResourceSearch.Kind: [String]] = [.destination: ["alarms"], .webhook: ["shipping"]]
        let advice = ResourceSearch(names: { names[$0] ?? [] }).advice(on: name, expecting: [.destination])
        #expect(start.map { advice.first?.hasPrefix($0) == true } ?? advice.isEmpty, "\(advice)")
    }
}
