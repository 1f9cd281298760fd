import RetainedModel

/// The reads of this cell's buses, each with the one who has asked for it.
///
/// A subscriber has one read at a time. While its account moves or fails over, two nodes can ask for it. The one that loses its
/// read is told so, and neither cancels the read of the other.
final class LocalReads {
    private struct Held {
        let holder: ObjectIdentifier
        let number: UInt64
        let completion: FeedCompletion<FeedPage>
    }

    let feed: any OwnerFeed
    private var reads: [FeedLink: Held] = [:]
    private var lastNumber: UInt64 = 0

    init(_ feed: any OwnerFeed) { self.feed = feed }

    func read(_ read: FeedRead, for holder: AnyObject, completion: @escaping FeedCompletion<FeedPage>) {
        lastNumber += 1
        let held: Held = Held(holder: ObjectIdentifier(holder), number: lastNumber, completion: completion)
        let former: Held? = reads.updateValue(held, forKey: read.link)
        feed.read(read) { [weak self, number = lastNumber] result in
            guard let self, reads[read.link]?.number == number else { return }
            reads.removeValue(forKey: read.link)?.completion(result)
        }
        guard let former, former.holder != held.holder else { return }
        former.completion(.failure(FeedRefusal(.unavailable, "Another node reads for the subscriber.")))
    }

    func cancelRead(on link: FeedLink, for holder: AnyObject) {
        guard reads[link]?.holder == ObjectIdentifier(holder) else { return }
        reads[link] = nil
        feed.cancelRead(on: link)
    }

    /// Drops the completions, which refer to their holders.
    func stop() { reads = [:] }
}
