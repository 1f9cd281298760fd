import AWSWire
import Assembly
import EventModel
import Metering
import RuleCatalog
import SansIO
import Simulation
import Testing

/// What a subscriber sees of its subscription and of other accounts.
@Suite struct SubscriptionViewTests {
    private static let placements: [SubscriptionScene.Placement] = [.oneCell, .twoCells]

    private func view(_ scene: SubscriptionScene, _ fields: String = "", user: String? = nil) throws -> JSONObject {
        let output = try scene.call("inspect:ListSubscriptions", fields, user: user).get()
        return output?["subscriptions"]?.array?.first?.object ?? [:]
    }

    /// The verdict, the waiting events and the letters.
    private func summary(_ scene: SubscriptionScene, user: String? = nil) throws -> String {
        scene.peers.run(.seconds(10))
        let found = try view(scene, user: user)
        return ["verdict", "waiting", "letterCount"].map { found[$0]?.string ?? found[$0]?.text ?? "-" }
            .joined(separator: " ")
    }

    @Test(arguments: placements) func theVerdictCoversTheWholeWay(placement: SubscriptionScene.Placement) throws {
        let scene = SubscriptionScene(placement)
        let queue = "arn:aws:sqs:us-east-1:\(scene.subscriber):"
        let fine = try view(scene, "'name':'r'")
        #expect(
            fine["pattern"] == #"{"source":["shop"]}"# && fine["receivers"] == .array([.string(queue + "received")])
        )
        #expect(try view(scene, "'name':'\(scene.rule)'") == fine && view(scene, "'name':'other'") == [:])
        var seen = [try summary(scene)]

        let inner = "'ResourceARN':'\(scene.peers.bus(scene.subscriber, "inbox").ruleARN("all"))'"
        scene.must("events:TagResource", "\(inner),'Tags':[{'Key':'busbar:paused','Value':'true'}]")
        scene.publish("1")
        seen.append(try summary(scene))
        #expect(try view(scene)["lagMilliseconds"]?.integer ?? 0 >= 10_000)
        scene.must("sqs:DeleteQueue", "'QueueUrl':'received'")
        scene.must("events:UntagResource", "\(inner),'TagKeys':['busbar:paused']")
        scene.must("inspect:RetryRule", "'bus':'inbox','rule':'all'")
        seen.append(try summary(scene))
        scene.must("events:TagResource", "\(inner),'Tags':[{'Key':'busbar:paused','Value':'true'}]")
        #expect(try view(scene)["verdict"] == "paused")

        scene.must("events:RemovePermission", "'EventBusName':'central','RemoveAllPermissions':true", by: scene.owner)
        seen.append(try summary(scene))
        scene.denyAnn("'Action':'events:DescribeRule','Resource':'*'")
        seen.append(try summary(scene, user: "ann"))
        #expect(seen == ["running 0 0", "paused 1 0", "failing 0 1", "withdrawn 0 1", "- - -"])
    }

    @Test(arguments: placements) func aNameIsToldOnlyToThoseWithATie(placement: SubscriptionScene.Placement) {
        let scene = SubscriptionScene(placement)
        for (account, name) in [(scene.owner, "shop"), (scene.subscriber, "billing")] {
            scene.peers.cell(scene.cell(of: account)).parts.usage.note(names: [account: name])
        }
        /// Whether the subscriber learns the name of the owner, and the owner that of the subscriber.
        func known() -> [Bool] {
            let both = "'accounts':['\(scene.owner)','\(scene.subscriber)']"
            return [
                scene.text("inspect:ListAccountNames", both).contains("shop"),
                scene.text("inspect:ListAccountNames", both, by: scene.owner).contains("billing"),
            ]
        }
        #expect(known() == [true, true])
        scene.allow("events:*", to: "*")
        #expect(known() == [false, true])
        scene.must("inspect:DeleteRoleBindings", "'rule':'\(scene.rule)'")
        #expect(known() == [false, false])
        #expect(scene.text("inspect:ListAccountNames", "'accounts':['shop']").hasPrefix("ValidationException"))
    }
}
