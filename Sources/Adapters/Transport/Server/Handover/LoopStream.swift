import SansIO

/// A path at which a listener with I/O loops takes channels.
package struct ChannelRoute: Sendable {
    /// Computes ``ChannelLoop/preparation`` of each message of one channel, on its I/O loop.
    package typealias Preparer = ([UInt8]) -> (any AnyObject & Sendable)?

    let path: String
    let makePreparer: (@Sendable () -> Preparer)?

    package init(_ path: String, makePreparer: (@Sendable () -> Preparer)? = nil) {
        self.path = path
        self.makePreparer = makePreparer
    }
}

/// The stream of a channel on an I/O loop. It reports to a ``StreamProxy``, and follows its commands.
final class LoopStream {
    struct Progress: Equatable, Sendable {
        /// How much of the proxy's output has reached the loop.
        var takenBytes: Int = 0
        var unsentBytes: Int = 0
        var isRetired: Bool = false
    }

    enum Event: Sendable {
        case opened(HTTPRequest, isRetired: Bool)
        /// With a preparation for each message that ends in the part, or with none at all.
        case part([UInt8], [(any AnyObject & Sendable)?])
        case end
        case leaving
        case progress(Progress)
        case closed(HTTPStreamEnd, Progress)
    }

    enum Command: Sendable {
        case respond(HTTPResponse)
        case begin(HTTPResponse)
        case send([UInt8])
        case sendMessage(estimatedBytes: Int, render: @Sendable () -> [UInt8])
        case end
        case reset(code: UInt32)
        case pause(Bool)
    }

    private let stream: BodyStream
    private let link: ConnectionLink
    private var prepare: ChannelRoute.Preparer?
    /// Finds the messages to prepare, once the shard has accepted the channel. The shard reads them again, and reports any errors.
    private var reader: MessageReader?
    private var takenBytes: Int = 0
    private var reported: Progress

    init(_ head: HTTPRequest, _ stream: BodyStream, link: ConnectionLink, prepare: ChannelRoute.Preparer?) {
        (self.stream, self.link, self.prepare) = (stream, link, prepare)
        reported = Progress(isRetired: stream.isRetired)
        post(.opened(head, isRetired: reported.isRetired))
        // The stream releases these when it closes.
        stream.onPart = { [self] in post(.part($0, preparations(for: $0))) }
        stream.onEnd = { [self] in post(.end) }
        stream.onLeaving = { [self] in
            report()
            post(.leaving)
        }
        stream.onClose = { [self] in post(.closed($0, progress)) }
    }

    func run(_ command: Command) {
        switch command {
        case .respond(let response): stream.respond(response)
        case .begin(let response):
            if prepare != nil { reader = MessageReader(limit: PeerChannelLimits().maximumMessageBytes) }
            stream.begin(response)
        case .send(let part):
            takenBytes += part.count
            stream.send(part)
        case .sendMessage(let estimatedBytes, let render):
            takenBytes += estimatedBytes
            stream.send(MessageReader.frame(render()))
        case .end: stream.end()
        case .reset(let code): stream.reset(code: code)
        case .pause(let isPaused): stream.isPaused = isPaused
        }
    }

    /// Tells the shard what has changed.
    func report() {
        let progress = progress
        if exchange(&reported, with: progress) != progress { post(.progress(progress)) }
    }

    private var progress: Progress {
        Progress(takenBytes: takenBytes, unsentBytes: stream.unsentBytes, isRetired: stream.isRetired)
    }

    private func post(_ event: Event) { link.post(event, of: stream.id) }

    private func preparations(for part: [UInt8]) -> [(any AnyObject & Sendable)?] {
        guard let prepare, reader != nil else {
            // A reader that starts later would not know where messages begin.
            self.prepare = nil
            return []
        }
        var found: [(any AnyObject & Sendable)?] = []
        reader?.append(part)
        do {
            while let message = try reader?.next() { found.append(prepare(message)) }
        } catch {
            reader = nil
        }
        return found
    }
}
