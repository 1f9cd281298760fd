import AccessPolicy
import AccessReview
import Authorization
import EventModel
import HTTPTargets
import Replication
import SansIO
import Simulation
import Testing

@testable import NodeSettings

@Suite struct NetworkEntryTests {
    private let accounts = ["111122223333", "444455556666"]

    private func entry(_ json: String) throws -> NetworkEntry {
        NetworkEntry(try #require(JSONValue(parsing: json).object))
    }

    /// What the accounts can reach, as the node reads the entries.
    private func reach(_ entries: [NetworkEntry?]) throws -> Set<String> {
        var state: [String: String] = [:]
        for (index, entry) in entries.enumerated() {
            state[SettingKey.entry(of: "networks.n\(index)")] = entry.map { JSONValue.object($0.fields).text }
        }
        var node = try ConfigurationFile.parse(
            "data: /data\nlisteners: [{port: 0}]\nadmin: {port: 0}\naccounts: [{id: '111122223333'}]",
            file: "/n.yaml",
            environment: [:]
        )
        #expect(try SharedSettings.apply(state, to: &node) == [])
        var found: Set<String> = []
        for account in accounts.compactMap({ AccountID($0) }) {
            let rules = node.networks.filter { $0.covers(account, at: nil) }
            for port in [PortRange(443), PortRange(8443)] {
                for host in ["a.example.com", "b.example.org"]
                where rules.allow(try #require(PublicHost(host)), on: port) {
                    found.insert("\(account) \(host) \(port)")
                }
                for address in ["10.1.0.1", "10.2.0.1"] {
                    let range = try #require(AddressGuard.network(address))
                    let isGranted = rules.contains {
                        $0.holds(for: port) && $0.networks.contains { $0.contains(range) }
                    }
                    if isGranted { found.insert("\(account) \(address) \(port)") }
                }
            }
        }
        return found
    }

    private func draw(_ generator: inout SeededGenerator) throws -> NetworkEntry? {
        func part(_ name: String, _ choices: [String]) -> String {
            #""\#(name)":[\#(choices[generator.below(choices.count)])]"#
        }
        var parts = [part("accounts", [#""*""#, #""111122223333""#, #""111122223333","444455556666""#])]
        if generator.chance(0.7) { parts.append(part("networks", [#""10.0.0.0/8""#, #""10.1.0.0/16""#])) }
        if generator.chance(0.3) { parts.append(part("publicHosts", ["", #""*.example.com""#, #""b.example.org""#])) }
        guard parts.count > 1 else { return nil }
        if generator.chance(0.4) { parts.append(part("ports", [#""443""#, #""8443""#, #""400-9000""#])) }
        return try entry("{\(parts.joined(separator: ","))}")
    }

    @Test func theIntersectionNeverReachesMoreThanEitherVersion() throws {
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<100 {
            let (one, other, beside) = (try draw(&generator), try draw(&generator), try draw(&generator))
            let both = NetworkEntry.intersection(one, other, hasOtherLimits: beside?.has(.publicHosts) == true)
            let common = try reach([one, beside]).intersection(reach([other, beside]))
            #expect(try reach([both, beside]).isSubset(of: common), "\([one, other, beside])")
        }
    }

    @Test func revertingAWiderNetworkLeavesTheFormerOne() throws {
        let former = try entry(#"{"accounts":["111122223333"],"networks":["10.1.0.0/16"],"ports":["443"]}"#)
        let wider = try entry(#"{"accounts":["*"],"networks":["10.0.0.0/8"]}"#)
        #expect(try reach([NetworkEntry.intersection(wider, former, hasOtherLimits: false)]) == reach([former]))
    }

    @Test func aCommandAsksOnlyAboutGainsThatItDoesNotName() throws {
        let former = try entry(#"{"accounts":["a"],"networks":["10.0.0.0/8"],"publicHosts":[]}"#)
        let moved = try entry(#"{"accounts":["b"],"networks":["10.0.0.0/8"],"publicHosts":[]}"#)
        let gains = ["a is no longer subject to the limit of public hosts in n", "b gets the network 10.0.0.0/8"]
        #expect(
            moved.change(from: former, named: "n", setting: [], removing: []).verdict == .needsConsent(gains: gains)
        )
        #expect(
            moved.change(from: nil, named: "n", setting: [.networks, .publicHosts], removing: []).verdict == .apply
        )
        let open = try entry(#"{"accounts":["a"],"networks":["10.1.0.0/16"]}"#)
        #expect(open.change(from: former, named: "n", setting: [.networks], removing: [.publicHosts]).verdict == .apply)
    }
}
