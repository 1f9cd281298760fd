import AccountMigration
import Accounting
import Assembly
import EventModel
import KeyManagement
import MemoryPorts
import PeerProtocol
import RetainedBuses
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// Retained logs on real stores, which compress and encrypt their blocks.
@Suite struct RetainedLogLifeTests {
    @Test(arguments: [false, true]) func aMoveCopiesTheLogWhileTheAccountIsServed(hasKey: Bool) throws {
        try TestCluster.run { cluster in
            cluster.isEncrypted = true
            let account = cluster.accounts[0]
            let east = try TestNode("east", hosting: [account], in: cluster)
            let west = try TestNode("west", hosting: [], in: cluster)
            let client = TestClient(account, at: east)
            try (hasKey ? ServiceFixture.retainedBusesWithKeys : ServiceFixture.retainedBuses).fill(client)
            let text = String(repeating: "x", count: 8_000)
            for _ in 0..<10 { try client.publish(Array(repeating: text, count: 100)) }
            let bus = try #require(client.retainedBus).arn
            let epoch = east.parts.retainedBuses.log(of: bus)?.head.epoch

            // The stores are the only thing that the copy waits for, so each publication lets it take a few steps.
            try east.parts.moves.move(account, to: west.cell)
            var duringCopy = 0
            for _ in 0..<10_000 where !east.router.context.isPaused(account) {
                let entry = PublishedEntry(data: Array("1".utf8)[...], contentType: "application/json")
                let result = try east.wait {
                    east.parts.retainedBuses.publish([entry], to: bus, by: account, contentBased: false, completion: $0)
                }
                if case .success = result, west.router.ledger[account].archivedBytes > 0 { duringCopy += 1 }
                try cluster.advance(by: .milliseconds(1))
            }
            #expect(duringCopy > 0)
            let copiedAhead = try #require(east.parts.moves.status(of: account)).totals.services["retained-log"]
            #expect(copiedAhead ?? 0 > 10)
            let events = try client.retainedEvents()
            try cluster.advance { east.parts.moves.status(of: account)?.isOver == true }
            #expect(east.parts.moves.status(of: account)?.isMoved == true)
            #expect(east.router.ledger[account].archivedBytes == 0)

            let moved = TestClient(account, at: west)
            #expect(try moved.retainedEvents() == events)
            #expect(try moved.publish(["again"], id: "once").map(\.sequence) == [3], "the window has moved too")
            #expect(try moved.publish(["new"]).map(\.sequence) == [UInt64(events.count) + 1])
            #expect(west.parts.retainedBuses.log(of: bus)?.head.epoch == epoch)
        }
    }

    @Test func aKeyGuardsAndErasesEventsAfterAMove() throws {
        try TestCluster.run { cluster in
            cluster.isEncrypted = true
            let account = cluster.accounts[0]
            let east = try TestNode("east", hosting: [account], in: cluster)
            try ServiceFixture.retainedBusesWithKeys.fill(TestClient(account, at: east))
            var west = try TestNode("west", hosting: [], in: cluster)
            try #require(try east.move(account, to: west).isMoved)
            var client = TestClient(account, at: west)
            let bus = try #require(client.retainedBus).arn
            let key = try #require(west.parts.retainedBuses.keyARN(of: bus))
            try client.call("kms", "DisableKey", "'KeyId':'\(key)'")
            #expect(west.parts.retainedBuses.log(of: bus)?.keyFault?.reason == .disabled)
            #expect(throws: RetainedBusFault.self) { try client.publish(["refused"]) }
            #expect(west.router.keys.pausedResources(of: account, in: bus.region).map(\.arn) == [bus.description])

            let address = try #require(ResourceKey(keyIdentifier: key, account: account, region: ""))
            let result: Result<ManagedKey, ResourceError> = try west.wait { completion in
                west.router.keys.keys.put(
                    address,
                    { [now = west.router.clock.wall] current throws(ResourceError) in
                        guard var key = current else { throw .notFound(address) }
                        key.state = .pendingDeletion(now)
                        return key
                    },
                    completion: completion
                )
            }
            _ = try result.get()
            try cluster.advance(by: .seconds(61))
            try cluster.advance { west.router.keys[address] == nil }
            west = try west.restarted()
            client = TestClient(account, at: west)
            let user = KeyUser.events(for: bus.description, of: account)
            _ = try west.wait { west.parts.retainedBuses.update(bus, key: ("", user), { _ in }, completion: $0) }.get()
            let sequence = try #require(try client.publish(["new"]).first).sequence
            #expect(sequence > 3, "no sequence is used again")
            #expect(try client.retainedEvents().map(\.sequence) == [sequence])
        }
    }
}
