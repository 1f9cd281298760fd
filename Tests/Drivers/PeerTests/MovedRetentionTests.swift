import AccountMigration
import Assembly
import EventModel
import Router
import SansIO
import Simulation
import Testing

@Suite struct MovedRetentionTests {
    /// Cell 2 is a closed shop, which has told only cell 0 of its retention.
    @Test func eventsForAClosedShopKeepTheirRetentionWhenTheirSenderMoves() throws {
        let scene = AccountMoveScene()
        let (peers, a, c) = (scene.peers, scene.a, scene.c)
        func pass(days: Int) {
            for index in 0...1 { peers.machines[index].pause() }
            peers.run(.seconds(days * 86_400))
            for index in 0...1 { peers.machines[index].resume() }
            peers.run(.seconds(120))
        }
        peers.crash(2)
        peers.cell(0).router.context.edgeRetentions.note(hours: 336, of: [c])
        let arns = [peers.bus(c).arn, "arn:aws:sqs:us-east-1:\(c):q", "arn:aws:lambda:us-east-1:\(c):function:f"]
        for (index, arn) in arns.enumerated() {
            // AWS's defaults, as Terraform sends them, count as unset.
            let policy: JSONObject = ["MaximumEventAgeInSeconds": 86_400, "MaximumRetryAttempts": 185]
            peers.putRule(
                "r\(index)",
                on: peers.bus(a),
                of: 0,
                to: arn,
                index == 2 ? [:] : ["RetryPolicy": .object(policy)]
            )
        }
        peers.put("old", by: a, on: 0)
        peers.run(.seconds(30))
        pass(days: 2)
        try scene.begin()
        peers.run(.seconds(120))
        try #require(scene.hosts == [1])
        #expect(peers.cell(1).router.eventsWaitingForOtherCells == [c: 3])

        peers.crash(1)
        peers.restart(1)
        peers.put("new", by: a, on: 1)
        peers.forward(scene.b, on: 1, to: c)
        peers.put("of another sender", by: scene.b, on: 1)
        peers.run(.seconds(30))
        pass(days: 11)
        #expect(peers.cell(1).router.eventsWaitingForOtherCells == [c: 6])
        pass(days: 2)
        #expect(peers.cell(1).router.eventsWaitingForOtherCells == [c: 3])
    }
}
