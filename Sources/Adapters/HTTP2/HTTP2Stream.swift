import CNghttp2
import SansIO

/// The state of one open stream. It is pooled, so a request needs no allocation for it.
struct HTTP2Stream {
    /// The stream's id; 0 while this slot is free.
    var id: Int32 = 0
    var method = ""
    var target = ""
    var status = 0
    var headers: [HTTPField] = []
    var headerBytes = 0
    var headerCount = 0
    var hasAuthority = false
    /// Header fields of a successful answer are counted against their limits, but not kept.
    var ignoresFields = false
    var expectsContinue = false
    /// The header block is complete.
    var headersDone = false
    /// The header list exceeded its limit.
    var headersRefused = false
    /// The limit for the received body, besides the session's.
    var maximumBodyBytes = Int.max
    /// Set once the body counts as an upload, and no longer for its connection.
    var uploadLimit: Int?
    /// The limit that a response has exceeded (client).
    var exceededLimit: HTTP2Limit?
    /// Received body that is not handed over yet.
    var body: [UInt8] = []
    /// This stream's share of the session's buffered bytes: until it is answered or closed, or a handler takes the body over.
    var bufferedBytes = 0
    /// The same bytes in the budget that the session shares with other connections.
    var sharedBytes: HeldBytes?
    /// The received body is handed over as it comes.
    var isReceivedInParts = false
    /// More of this side's body may follow the bytes in ``outgoing``.
    var outgoingIsOpen = false
    /// This side's body is sent in parts.
    var isSentInParts = false
    /// nghttp2 waits for `nghttp2_session_resume_data`.
    var isDeferred = false
    /// The other side gets no further window.
    var isPaused = false
    /// Received bytes are dropped: the message was handed over with a fault, or the stream is being refused.
    var discardsBody = false
    /// The message was handed over as an event.
    var delivered = false
    /// The other side has ended its half.
    var remoteEnded = false
    /// This side's message was submitted.
    var answered = false
    /// Body that is being sent, and how much of it is sent. It can be a part of other bytes: an event is sent without being copied.
    var outgoing: ArraySlice<UInt8> = []
    var outgoingOffset = 0
    /// When ``outgoingOffset`` was first found at its present value, in monotonic nanoseconds; 0 when nothing waits.
    var stalledSince: UInt64 = 0
    /// That value.
    var stalledOffset = 0
    /// When the stream was opened, or its body last made progress, in monotonic nanoseconds.
    var openedAt: UInt64 = 0
    /// The object that the session's user has attached.
    var context: AnyObject?

    /// The memory of a request's header, until a handler takes the request over.
    var heldHeader: HeldBytes?
    /// The header was refused for lack of memory, so the client may send it again.
    var lacksRoom: Bool = false

    /// The next slot that is free, while this one is.
    var nextFree: UnsafeMutablePointer<HTTP2Stream>?

    /// Adds a header field. The first one reserves room for the usual number of fields.
    mutating func append(_ field: HTTPField) {
        if headers.isEmpty { headers.reserveCapacity(16) }
        headers.append(field)
    }

    /// True while the other side has not sent all of a message that was not handed over.
    var isIncomplete: Bool { id != 0 && !delivered && !remoteEnded }
}

/// Slots for streams at stable addresses, so that nghttp2 can hold a pointer to each.
///
/// Invariants: a slot's memory lives as long as the pool, so a pointer that nghttp2 keeps after the stream is closed never
/// dangles. A free slot has id 0, and code that gets a pointer from nghttp2 compares the id before using the slot.
final class HTTP2StreamPool {
    private(set) var all: [UnsafeMutablePointer<HTTP2Stream>] = []
    /// The first free slot; each free slot points to the next.
    private var firstFree: UnsafeMutablePointer<HTTP2Stream>?
    /// How many slots are in use.
    private(set) var openCount = 0

    /// Takes a slot for a new stream.
    func open(id: Int32, now: UInt64) -> UnsafeMutablePointer<HTTP2Stream> {
        let slot: UnsafeMutablePointer<HTTP2Stream>
        if let free = firstFree {
            slot = free
            firstFree = free.pointee.nextFree
            slot.pointee.nextFree = nil
        } else {
            slot = .allocate(capacity: 1)
            slot.initialize(to: HTTP2Stream())
            all.append(slot)
        }
        slot.pointee.id = id
        slot.pointee.openedAt = now
        openCount += 1
        return slot
    }

    /// Gives a slot back; it must be in use.
    func close(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        precondition(slot.pointee.id != 0, "the slot is free already")
        slot.pointee = HTTP2Stream(nextFree: firstFree)
        firstFree = slot
        openCount -= 1
    }

    /// The owner must have deleted nghttp2's session before.
    deinit {
        for slot in all {
            slot.deinitialize(count: 1)
            slot.deallocate()
        }
    }
}
