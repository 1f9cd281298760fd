import Router

extension EventRouter {
    /// Lets remote cells ask what happened to the events that they sent here. Local questions need no installation.
    public func installExplain() {
        annotateVerdict = { [unowned self] in StoryForPeer(of: $0, by: $1, router: self) }
    }
}
