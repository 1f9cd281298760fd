/// The destination of events, as it is during one turn of the shard. It is a class, so that an event does not copy the matcher.
package final class IntakePlace {
    package let policy: String?
    package let matcher: BusMatcher

    init(policy: String?, matcher: BusMatcher) {
        self.policy = policy
        self.matcher = matcher
    }
}
