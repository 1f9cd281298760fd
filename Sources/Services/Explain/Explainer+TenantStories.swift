import Authorization
import EventModel
import Router

/// A tenant that asks what became of an event.
package struct StoryReader {
    let account: AccountID
    let principal: String
    let viewer: PayloadViewer
    /// Whether the policies let it see what happened at a bus or queue of this cell, by ARN.
    let sees: (String) -> Bool

    package init(account: AccountID, principal: String, viewer: PayloadViewer, sees: @escaping (String) -> Bool) {
        self.viewer = viewer
        (self.account, self.principal, self.sees) = (account, principal, sees)
    }

    fileprivate func owns(_ arn: String) -> Bool { ARN(arn)?.account == account.description }

    /// An event tells its receiver the sending account, but not its user or rule, nor who has assumed a role.
    func name(ofSender sender: String) -> String {
        guard owns(sender) else { return ARN(sender).map { "account \($0.account)" } ?? sender }
        return RoleSession.parse(label: sender).map { "\($0.role) as \($0.name)" } ?? sender
    }
}

extension Explainer {
    /// The part of a story that begins at the reader's buses, or with what its account has sent. Any other event looks unknown.
    package func story(of id: String, for reader: StoryReader, completion: @escaping (EventStory) -> Void) {
        var scope = StoryScope(place: "", sender: "") { reader.sees($0.arn) }
        scope.alsoBegins = { bus, sender in
            if reader.owns(bus) { return reader.sees(bus) }
            return reader.owns(sender) && BusAddress.rule(arn: sender) == nil && SubscriberARN(bus) == nil
                && reader.sees(bus)
        }
        scope.followsSender = reader.owns
        let root = "arn:\(ARN(reader.principal)?.partition ?? "aws"):iam::\(reader.account):root"
        let audience = [Asker(principal: reader.principal) ?? Asker(principal: root)].compactMap(\.self)
        // Apart from the call's budget, so that costly rules shorten the story but cannot make the policies refuse it.
        let work = router.context.work(of: reader.account)
        LocalStory.collect(id.lowercased(), within: scope, for: reader.viewer, in: router, work: work) { [self] local in
            var follower = HopFollower(explainer: self, budget: .whole, audience: audience, shows: reader.sees)
            follower.suggests = { $0.account == reader.account && reader.sees($0.arn) }
            local.addingPending(of: reader.account, in: router, where: reader.sees) { [follower] all in
                follower.complete(all) { story, _ in
                    var story = story
                    for (index, arrival) in story.arrivals.enumerated() {
                        story.arrivals[index].sender = reader.name(ofSender: arrival.sender)
                    }
                    completion(story)
                }
            }
        }
    }
}
