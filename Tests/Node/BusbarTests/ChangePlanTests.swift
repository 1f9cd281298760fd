import AdminAPI
import Authorization
import EventModel
import MQTT
import Replication
import SansIO
import Testing

@testable import NodeSettings
@testable import busbar

@Suite struct SettingsChangeTests {
    private let id: AccountID

    init() throws { id = try #require(AccountID("111122223333")) }

    private func state(_ settings: [String: String]) throws -> CellState {
        var state = CellState()
        for (name, value) in settings { state.set(SettingKey.entry(of: name), to: try SettingText.parse(value).text) }
        return state
    }

    private func harms(
        _ before: [String: String],
        _ after: [String: String],
        _ fill: (inout CellUse) -> Void = { _ in }
    )
        throws -> [SettingsChange.Harm]
    {
        var own = NodeConfiguration()
        own.cluster = .init(trustDomain: "example.com", peers: .init(certificate: "", key: "", roots: ""))
        var use = CellUse()
        use.accounts = [CellUse.Account(id)]
        fill(&use)
        return try #require(try SettingsChange(from: state(before), to: state(after), own: own)).harms(in: use)
    }

    /// The change is harmless in an idle cell, and has one harm with this use.
    private func expect(
        _ name: String,
        from before: String?,
        to after: String?,
        _ kind: SettingsChange.Harm.Kind = .outage,
        isWithdrawal: Bool = false,
        _ fill: (inout CellUse) -> Void
    ) throws {
        let former = before.map { [name: $0] } ?? [:]
        let next = after.map { [name: $0] } ?? [:]
        #expect(try harms(former, next).isEmpty, "\(name)")
        let found = try harms(former, next, fill)
        #expect(found.map(\.kind) == [kind] && found.map(\.isWithdrawal) == [isWithdrawal], "\(name): \(found)")
        // A reload finds the edit to hold back by this name.
        if !isWithdrawal { #expect(found.map(\.setting) == [name]) }
        #expect(try harms(next, former, fill).isEmpty, "\(name)")
        #expect(ChangePlan(found, from: .command).isHarmful && ChangePlan(found, from: .edit).isHarmful != isWithdrawal)
    }

    @Test func lockoutsDependOnWhatTheCellHas() throws {
        try expect("regions", from: nil, to: "[eu-west-1]") { $0.accounts[0].regions = ["us-east-1"] }
        try expect("peers.acceptGateways", from: nil, to: "false") { $0.isInGroup = true }
        try expect("peers.acceptGateways", from: nil, to: "false") { $0.gateways = .present }
        try expect("peers.acceptGateways", from: nil, to: "false", .unchecked) { $0.gateways = .unknown }
        try expect("gateway", from: "{enabled: true}", to: nil) { $0.isInGroup = true }
        try expect("gateway", from: "{enabled: true}", to: "{enabled: false}") { $0.relayedAccounts = [id] }
        try expect("relay", from: "{enabled: true}", to: nil) { $0.isInGroup = true }
        try expect("relay", from: "{enabled: true}", to: nil) { $0.accountsBehindRelay = [id] }
        try expect("relay", from: "{enabled: true}", to: "{enabled: true, maximumTunnels: 2}") { $0.tunnels = 3 }
        try expect("maximumHops", from: nil, to: "1") {
            $0.accounts[0].targets = [
                ARN(service: "events", region: "us-east-1", account: "\(id)", resource: "event-bus/b")
            ]
        }
    }

    @Test func shorterRetentionsAndSmallerBacklogsLoseData() throws {
        try expect("keptLetters.retentionDays", from: nil, to: "1", .loss) { $0.accounts[0].keptBytes = 1 }
        try expect("keptLetters.accountMegabytes", from: nil, to: "1", .loss) { $0.accounts[0].keptBytes = 2 << 20 }
        try expect("peers.retentionHours", from: nil, to: "1", .loss) { $0.waitingEvents = 1 }
        try expect("peers.queueEvents", from: nil, to: "5", .loss) { $0.waitingEvents = 6 }
    }

    @Test func withdrawalsNeedConsentOnlyInCommands() throws {
        let server = ChosenServer(host: "10.20.0.5", port: 443, usesTLS: true)
        let named = ChosenServer(host: "erp.example.com", port: 443, usesTLS: true)
        let grant = "{accounts: ['111122223333'], networks: [10.20.0.0/16]}"
        try expect("networks.erp", from: grant, to: nil, isWithdrawal: true) { $0.accounts[0].servers = [server] }
        try expect("endpoints.allowedNetworks", from: "[10.20.0.0/16]", to: nil, .unchecked, isWithdrawal: true) {
            $0.accounts[0].servers = [named]
        }
        let function = "arn:aws:lambda:us-east-1:111122223333:function:f"
        try expect("functions", from: "[{arn: '\(function)', url: 'http://f:1'}]", to: nil, isWithdrawal: true) {
            $0.accounts[0].targets = [
                ARN(service: "lambda", region: "us-east-1", account: "\(id)", resource: "function:f:live")
            ]
        }
        try expect("quotas.storedMegabytes", from: nil, to: "1", isWithdrawal: true) {
            $0.accounts[0].storedBytes = 2 << 20
        }
        // The advised way from one setting to the other.
        let both = ["networks.erp": grant, "endpoints.allowedNetworks": "[10.20.0.0/16]"]
        #expect(try harms(both, ["networks.erp": grant]) { $0.accounts[0].servers = [server, named] }.isEmpty)
    }
}

@Suite struct AddressPlanTests {
    private func plan(
        _ cell: String = "hub",
        port: UInt16 = 7401,
        isLocal: Bool,
        isForwarded: Bool = false,
        at host: String
    )
        throws -> ChangePlan
    {
        var plan = AddressPlan(cell: "hub", node: "hub-1", host: host, ipAddress: host, port: 7401)
        plan.peers = [.init(cell: cell, node: "other", hosts: ["10.0.0.2"], port: port)]
        plan.isLocal = isLocal
        plan.isForwarded = isForwarded
        return try plan.make()
    }

    @Test func theListenerOfAnotherNodeIsRefused() {
        #expect(throws: JoinFailure.self) { try plan(isLocal: false, at: "10.0.0.2") }
        #expect(throws: JoinFailure.self) { try plan(isLocal: true, at: "10.0.0.2") }
        #expect(throws: JoinFailure.self) { try plan("east", isLocal: false, isForwarded: true, at: "10.0.0.2") }
    }

    @Test func aForeignAddressNeedsConsentUnlessTheNodeIsBehindNAT() throws {
        #expect(try plan(isLocal: true, at: "10.0.0.9") == ChangePlan())
        #expect(try plan(isLocal: false, at: "10.0.0.9").missing.count == 1)
        #expect(try plan("hub-b", port: 7411, isLocal: false, at: "10.0.0.2").outages.count == 1)
        #expect(try !plan(port: 7501, isLocal: false, isForwarded: true, at: "10.0.0.2").isHarmful)
    }
}

@Suite struct RecordedMachineTests {
    /// After a recovery of hub-b alone, its node hub-1 is on the machine hub-2, whose address has changed since.
    @Test func theRecordPrevailsOverEqualNames() {
        let record = GroupRecord(
            cells: [],
            machines: [
                .init(name: "hub-1", cells: ["hub"], nodes: ["hub-1"]),
                .init(name: "hub-2", cells: ["hub", "hub-b"], nodes: ["hub-2", "hub-1"]),
            ]
        )
        let cell = CellMachines(nodes: [.init(name: "hub-1", host: "10.0.0.9"), .init(name: "hub-3", host: "10.0.0.3")])
        let found = ["hub-1", "hub-2", "hub-3"].map {
            cell.node(onMachine: $0, of: "hub-b", record: record, among: [cell])
        }
        #expect(found == [nil, "hub-1", "hub-3"])
    }
}

@Suite struct DiagnosisWatchTests {
    private let leaderless = [Finding(.error, "leader", "hub-1", "it knows no leader", remedy: "")]
    private let edge = [Finding(.warning, "edge", "shop", "the edge is not connected", remedy: "")]

    private func waits(_ steps: [(findings: [Finding], seconds: Int)], _ leaders: DiagnosisWatch.Leaders = .init())
        -> [Bool]
    {
        var watch = DiagnosisWatch()
        return steps.map { watch.isUnsettled($0.findings, leaders, after: .seconds($0.seconds)) }
    }

    @Test func aFindingThatLastsIsReported() {
        #expect(waits([(leaderless, 0), (leaderless, 9), (leaderless, 10)]) == [true, true, false])
        #expect(waits([(leaderless, 0), (edge, 9), (edge, 18), (edge, 19)]) == [true, true, true, false])
    }

    @Test func withoutAHandoverNothingIsAwaited() {
        #expect(waits([(edge, 0)]) == [false])
        #expect(waits([(edge, 0)], .init(hasNewLeader: true)) == [true])
        #expect(waits([(leaderless, 0)], .init(hasLostMember: true)) == [false])
        #expect(
            waits([([Finding(.error, "disk", "hub-1", "full", remedy: "")], 0)], .init(hasNewLeader: true)) == [false]
        )
    }
}
