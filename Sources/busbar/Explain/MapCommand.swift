import AdminAPI
import ArgumentParser
import EventModel

struct MapCommand: SharedCommand {
    static let scope: CommandScope = .group
    static let configuration = CommandConfiguration(
        commandName: "map",
        abstract: "Draw who can reach which bus, by which statement of its policy, over which link.",
        discussion: scope.help(
            """
            Shows the cell's buses, the accounts and conditions in their policies, and the rules that lead to other \
            buses. A large map becomes a table, unless you filter it.
            """
        )
    )

    @Option(help: "Only routes from or to this account, and its buses.")
    var account: String?

    @Option(help: "Only routes from or to this bus: its name or its ARN.")
    var bus: String?

    @Option(help: "Only routes to and from accounts of this cell.")
    var cell: String?

    @Flag(help: "Draw a large map in full too.")
    var full = false

    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    @Flag(help: "Print the map as JSON.")
    var json = false

    var impliedCaller: Caller? { account == nil && cell == nil && !full ? nil : .operator }
    var groupOutput: GroupOutput { json ? .json : .text }

    func run() async throws {
        if var calls = try tenantCalls(region: bus.flatMap { ARN($0)?.region }) {
            guard account == nil, cell == nil, !full else {
                throw ValidationError("--account, --cell and --full need the admin address.")
            }
            let map = try naming(bus ?? "default", as: [.classicBus]) {
                try calls.call("GetMap", bus.map { ["bus": .string($0)] } ?? [:])
            }
            return CommandOutput.show(map, as: TenantMapText.lines(map), isJSON: json)
        }
        var filter = BusMapFilter(bus: bus, cell: cell, isFull: full)
        filter.account = try account.map(AccountID.argument)
        let answer = try node.client().call(\.map, filter)
        for line in json ? [answer.map.text] : answer.lines { print(line) }
    }
}
