import Router

extension EventRouter {
    /// Lets remote cells ask what happened to the events that they sent here. Local questions need no installation.
    public func installExplain() {
        answerPolicyChecks()
        let responder = HopResponder(self)
        calls.register(HopQuestion.method, handler: responder.respond)
        annotateVerdict = responder.annotation
    }

    /// Tells what became of an event in this cell, and in other cells as far as their policies allow. It completes within
    /// ten seconds, and usually within one.
    public func story(of id: String, completion: @escaping (EventStory) -> Void) {
        LocalStory.collect(id.lowercased(), in: self) { [self] local in
            HopFollower(router: self, budget: .whole, audience: []).complete(local) { story, _ in completion(story) }
        }
    }
}
