/// A target kind whose queues can also be the source of a pipe.
package protocol ReadableTarget {
    /// The target's queue, as the target's role reads it.
    func makeSource() -> any QueueSource
}
