import Router
import SansIO

extension Explainer {
    /// Lets remote cells ask about policies, and what happened to the events that they sent here.
    package func answerRemoteCells() {
        answerPolicyChecks()
        let responder = HopResponder(self)
        router.calls.register(HopQuestion.method, handler: responder.respond)
    }

    /// Tells what became of an event in this cell, and in other cells as far as their policies allow. It completes within
    /// ten seconds, and usually within one.
    public func story(of id: String, completion: @escaping (EventStory) -> Void) {
        LocalStory.collect(id.lowercased(), for: router.operatorViewer, in: router, work: .ownerless) {
            [self] local in
            let follower: HopFollower = HopFollower(explainer: self, budget: .whole, audience: [])
            local.addingPending(of: nil, in: router, where: { _ in true }) { all in
                follower.complete(all) { story, _ in completion(story) }
            }
        }
    }
}
