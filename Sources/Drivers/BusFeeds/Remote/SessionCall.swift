import EventModel
import RetainedModel
import SansIO

/// A call of the session in which one node reads the buses of one account of another cell.
///
/// `ask` hands over reads, and is answered at once. `collect` waits for their results. A session has one call of each method in
/// flight, so both sides see each series in one order. Any failure ends the session, and reads can always be repeated.
struct SessionCall: Equatable {
    static let ask: String = "feed.ask"
    static let collect: String = "feed.collect"

    /// A read, or its cancellation, under a number that rises in the session.
    struct Order: Equatable {
        let ticket: UInt64
        let link: FeedLink
        /// Nil cancels.
        var read: FeedRead?
        /// That of the subscriber's account, as its cell states it.
        var organization: OrganizationPlace?
    }

    let session: UInt64
    /// The calls of each method whose responses the reader has got.
    let asks: UInt64
    let collects: UInt64
    var orders: [Order] = []

    var encoded: [UInt8] {
        FeedEncoder.encode { output in
            for number in [session, asks, collects] { output.write(number: number) }
            output.write(list: orders) { output, order in
                output.write(number: order.ticket)
                output.write(link: order.link)
                output.write(optional: order.read) { output, read in
                    output.write(position: read.from)
                    output.write(position: read.liveFrom)
                    output.write(optional: read.until) { $0.write(time: $1) }
                    output.write(number: read.events)
                    output.write(number: read.bytes)
                }
                output.write(optional: order.organization) { output, place in
                    output.write(text: place.id)
                    output.write(list: place.paths) { $0.write(text: $1) }
                }
            }
        }
    }

    static func decode(_ bytes: [UInt8]) -> SessionCall? {
        FeedDecoder.decode(bytes) { input in
            SessionCall(
                session: try input.number(),
                asks: try input.number(),
                collects: try input.number(),
                orders: try input.list(order)
            )
        }
    }

    private static func order(_ input: inout FeedDecoder) throws -> Order {
        let (ticket, link): (UInt64, FeedLink) = (try input.number(), try input.link())
        let read: FeedRead? = try input.optional { input in
            FeedRead(
                link: link,
                from: try input.position(),
                liveFrom: try input.position(),
                until: try input.optional { try $0.time() },
                events: max(1, try input.count()),
                bytes: max(1, min(try input.count(), FeedRead.maximumBytes))
            )
        }
        let place: OrganizationPlace? = try input.optional { input in
            let place: OrganizationPlace = OrganizationPlace(
                id: try input.text(),
                paths: try input.list { try $0.text() }
            )
            let texts: [String] = [place.id] + place.paths
            guard texts.count <= 16, !place.id.contains("/"),
                texts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } })
            else { throw MalformedFeed() }
            return place
        }
        return Order(ticket: ticket, link: link, read: read, organization: place)
    }
}

/// The response to a ``SessionCall``. An event travels once, and gets the next number of the session. Pages name these numbers.
struct SessionReply: Equatable {
    enum State: UInt8 {
        case open
        /// The owner's node has too many waiting calls of this cell. The reader pauses before it collects again.
        case crowded
        /// The owner's node does not have the session, or has another state of it.
        case unknown
    }

    struct Page: Equatable {
        /// The page without its events.
        var frame: FeedPage
        var events: [UInt64]
    }

    struct Outcome: Equatable {
        let ticket: UInt64
        let result: Result<Page, FeedRefusal>
    }

    var state: State = .open
    var events: [RetainedEvent] = []
    var outcomes: [Outcome] = []
    /// Later replies name no event with a lower number.
    var firstKept: UInt64 = 0

    var encoded: [UInt8] {
        FeedEncoder.encode { output in
            output.write(byte: state.rawValue)
            output.write(list: events) { output, event in
                output.write(number: event.sequence)
                output.write(time: event.time)
                output.write(bytes: event.stored)
            }
            output.write(list: outcomes) { output, outcome in
                output.write(number: outcome.ticket)
                output.write(result: outcome.result, Self.write)
            }
            output.write(number: firstKept)
        }
    }

    private static func write(_ output: inout FeedEncoder, _ page: Page) {
        output.write(position: page.frame.next)
        output.write(number: page.frame.head)
        output.write(optional: page.frame.gap) { output, gap in
            output.write(number: gap.sequences.lowerBound)
            output.write(number: gap.sequences.count)
            output.write(time: gap.before)
        }
        output.write(flag: page.frame.isLast)
        output.write(list: page.events) { $0.write(number: $1) }
    }

    static func decode(_ bytes: [UInt8]) -> SessionReply? {
        FeedDecoder.decode(bytes) { input in
            SessionReply(
                state: try FeedDecoder.required(State(rawValue: try input.byte())),
                events: try input.list { input in
                    let event: RetainedEvent = RetainedEvent(
                        sequence: try input.number(),
                        time: try input.time(),
                        stored: try input.bytes()
                    )
                    guard event.document != nil else { throw MalformedFeed() }
                    return event
                },
                outcomes: try input.list { Outcome(ticket: try $0.number(), result: try $0.result(page)) },
                firstKept: try input.number()
            )
        }
    }

    private static func page(_ input: inout FeedDecoder) throws -> Page {
        let frame: FeedPage = FeedPage(
            events: [],
            next: try input.position(),
            head: try input.number(),
            gap: try input.optional { input in
                let first: UInt64 = try input.number()
                return FeedGap(sequences: first..<first + (try input.number()), before: try input.time())
            },
            isLast: try input.flag()
        )
        return Page(frame: frame, events: try input.list { try $0.number() })
    }
}
