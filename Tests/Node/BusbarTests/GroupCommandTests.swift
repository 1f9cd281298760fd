import ArgumentParser
import EventModel
import NodeSettings
import Testing

@testable import AdminAPI
@testable import NodeSupport
@testable import busbar

/// What commands do with the cells of a group.
@Suite struct GroupCommandTests {
    private struct Probe: ScopedCommand {
        static let scope: CommandScope = .group

        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { .json }

        func run() async throws {
            if node.config == "/b.yaml" { throw AdminClient.Failure(description: "down") }
            busbar.print(#"{"file":"\#(node.config ?? "")"}"#)
            if node.config == "/c.yaml" { throw ExitCode(2) }
        }
    }

    private func group(_ present: [String], of names: [String]) throws -> LocalGroup {
        let credentials = try AdminCredentials.parse([])
        return LocalGroup(
            names: names,
            cells: present.map { GroupCell(name: $0, node: "n", file: "/\($0).yaml", credentials: credentials) }
        )
    }

    private func object(_ text: String) throws -> JSONObject { try #require(try JSONValue(parsing: text).object) }

    private func leaves(_ command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
        let inner = command.configuration.subcommands
        return inner.isEmpty ? [command] : inner.flatMap(leaves)
    }

    @Test func eachCommandWithAdminOptionsDeclaresTheScopeOfItsHelp() {
        let commands = leaves(BusbarCommand.self)
        #expect(commands.count > 50)
        for command in commands {
            if let scoped = command as? any ScopedCommand.Type {
                let discussion = scoped.configuration.discussion
                #expect(
                    discussion.hasSuffix(scoped.scope.help()) || discussion.contains("In a cell group"),
                    "\(command)"
                )
            } else {
                let hasOptions = Mirror(reflecting: command.init()).children.contains {
                    $0.value is OptionGroup<AdminOptions>
                }
                #expect(!hasOptions, "\(String(reflecting: command)) must be a ScopedCommand")
            }
        }
    }

    @Test func aFailedOrMissingCellHidesNoOtherAndShowsInTheStatus() async throws {
        let (printed, cells) = (PrintedText(), try group(["a", "b", "c"], of: ["a", "b", "c", "d"]))
        await #expect(throws: ExitCode(2)) {
            try await PrintedText.$current.withValue(printed) { try await Probe.parse([]).run(in: cells) }
        }
        let outcomes = try #require(try object(printed.text)["cells"]?.array).compactMap(\.object)
        #expect(outcomes.map { $0["status"]?.integer } == [0, 1, 2, 1])
        #expect(outcomes.map { $0["result"]?.object?["file"]?.string } == ["/a.yaml", nil, "/c.yaml", nil])
        #expect(outcomes[1]["error"]?.string == "down")
        #expect(outcomes[3]["error"]?.string?.contains("no member of cell d") == true)
    }

    @Test func aCommandForOneCellDoesNotGuess() throws {
        let cells = try group(["b", "c"], of: ["a", "b", "c"])
        let refusal = #expect(throws: ValidationError.self) { try ClusterCommand.Leave.parse([]).cells(in: cells) }
        #expect(refusal?.message.hasSuffix("Add --config /b.yaml or --config /c.yaml.") == true)
        #expect(throws: AdminClient.Failure.self) { try RegistryCommand.parse([]).cells(in: cells) }
    }

    @Test func tenantsGoToTheLeastLoadedCell() {
        func counts(_ cells: [(Int, Double)], adding count: Int) -> [Int] {
            var placement = TenantPlacement(cells.enumerated().map { .init(name: "\($0)", accounts: $1.0, rate: $1.1) })
            let places = (0..<count).map { _ in placement.next() }
            return cells.indices.map { index in places.count { $0 == "\(index)" } }
        }
        #expect(counts([(0, 0), (0, 0), (0, 0)], adding: 300) == [100, 100, 100])
        #expect(counts([(10, 0), (4, 20), (10, 1)], adding: 6) == [0, 6, 0])
        #expect(counts([(1, 9_000), (50, 500), (49, 500)], adding: 100) == [0, 50, 50])
    }

    @Test func aListOfTenantsIsCheckedBeforeAnyIsAdded() throws {
        let tenants = try TenantCommand.Add.parse(["111122223333=shop", "444455556666"]).tenants()
        #expect(tenants.map(\.name) == ["shop", nil])
        for words in [
            "111122223333 111122223333", "111122223333=a 444455556666=a", "111122223333=", "111122223333 4",
            "111122223333 444455556666 --name a", "111122223333=a --name b",
        ] {
            #expect(throws: (any Error).self, "\(words)") {
                try TenantCommand.Add.parse(words.split(separator: " ").map(String.init)).tenants()
            }
        }
    }

    @Test func aMachineIsFoundByItsNameOrElseByItsHost() {
        let hub = CellMachines(nodes: [.init(name: "hub-1", host: "h1"), .init(name: "hub-2", host: "h2")])
        let recovered = CellMachines(nodes: [.init(name: "hub-b-77", host: "h2")])
        let sharing = CellMachines(nodes: [.init(name: "hub-1", host: "h2")])
        let all = [hub, recovered, sharing]
        #expect(all.map { $0.node(onMachine: "hub-2", among: all) } == ["hub-2", "hub-b-77", nil])
        #expect(all.allSatisfy { $0.node(onMachine: "hub-3", among: all) == nil })
    }

    @Test func driftNamesTheCellsButNoValue() {
        let cells = [("a", "secret"), ("b", nil), ("c", "secret")].map { cell, value in
            var entries: [SettingsView.Entry] = [
                .init(name: "offsite.url", value: .string(cell)), .init(name: "maximumHops", value: "3"),
            ]
            if let value { entries.append(.init(name: "functions", value: .string(value))) }
            return GroupDiagnosis.Settings(cell: cell, entries: entries)
        }
        let findings = GroupDiagnosis.drift(cells)
        #expect(findings.map(\.subject) == ["functions"])
        #expect(findings.map(\.problem) == ["the cells of the group differ in this setting: a, c versus b"])
    }

    @Test func aCellThatReturnsDoesNotInflateTheRates() throws {
        func part(_ cell: String, _ time: Int, _ count: Int) throws -> Overviews.Part {
            let text = #"{"time":\#(time),"accepted":\#(count),"accounts":[{"account":"1","accepted":\#(count)}]}"#
            return Overviews.Part(cell: cell, view: try object(text))
        }
        let former = Overviews(parts: try [part("a", 1_000, 10), part("b", 7_000, 100)], faults: ["cell c: down"])
        let latest = Overviews(parts: try [part("a", 2_000, 15), part("b", 8_000, 120), part("c", 2_000, 9_000)])
        let json = latest.screen(since: former).json
        #expect(json["perSecond"]?.object?["accepted"]?.integer == 25)
        #expect(json["accounts"]?.array?.map { $0.object?["perSecond"]?.object?["accepted"]?.integer } == [25])
        #expect(former.screen(since: nil).lines.contains("FAILS cell c: down"))
    }

    @Test func theStoryOfAnEventBeginsWhereItWasPut() throws {
        let stories = try [
            #"{"buses":[],"hops":[]}"#, #"{"buses":[{"time":"1"}],"hops":[]}"#,
            #"{"buses":[{"time":"2"}],"hops":[{}]}"#,
        ].map(object)
        #expect(ExplainCommand.origin(among: stories) == 2)
        #expect(ExplainCommand.origin(among: [stories[0]]) == nil)
    }
}
