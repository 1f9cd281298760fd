import CNghttp2
import SansIO

/// One HTTP/2 connection without a socket: it turns received bytes into events, and responses or requests into bytes.
///
/// Use: give received bytes to ``receive(_:now:)``, take every ``nextEvent()``, answer with ``respond(to:with:date:)``, then
/// send what ``fill(into:)`` writes until it writes nothing. When ``isFinished`` is true, close the connection.
///
/// Not `Sendable`: a session belongs to one event loop. Its methods must not be called from inside each other. Events are values
/// that the user takes afterwards, so none of the user's code runs inside nghttp2.
public final class HTTP2Session {
    /// Which end of the connection the session is.
    public enum Role: Sendable, Hashable {
        /// Answers requests.
        case server
        /// Makes requests.
        case client
    }

    /// Work for after a callback, because nghttp2's functions must not be called from its callbacks.
    enum Action {
        case reset(stream: Int32, code: UInt32)
        case refuseHeaders(stream: Int32)
        case continueRequest(stream: Int32)
        case applyPause(stream: Int32)
        case terminate(code: UInt32)
    }

    /// Which end of the connection the session is.
    public let role: Role
    /// The limits.
    public let settings: HTTP2Settings
    /// The description of the connection that requests carry.
    public let connection: HTTPConnectionInfo
    /// Why the session has failed; nil while it works.
    public var error: HTTP2SessionError? { failure }
    /// True once the other side's first SETTINGS frame has come. With TLS 1.3 this also shows a client that the server has
    /// accepted its certificate.
    public internal(set) var hasPeerSettings = false
    /// How many of this side's PING frames the other side has answered.
    package internal(set) var answeredPings: UInt64 = 0
    /// Body bytes of this side's messages that are not yet in a frame.
    public var unsentBodyBytes: Int { unsentBytes }
    /// Payload bytes of all DATA frames that this side has sent.
    public var sentDataBytes: UInt64 { dataBytes }
    /// When the present header block began, in monotonic nanoseconds; nil when none is incomplete. Nothing else can be received
    /// before its end.
    public var headerBlockSince: UInt64? { blockSince }
    /// Body bytes held for messages that are not answered yet.
    public var bufferedBytes: Int { heldBytes }

    /// Decides by method and target which requests a server hands over in parts, beginning with
    /// ``HTTP2Event/requestHead(stream:_:)``. Runs inside ``receive(_:now:)`` and must only use its arguments.
    public var takesInParts: ((_ method: String, _ target: String) -> Bool)? {
        get { partsRule }
        set { partsRule = newValue }
    }

    /// Counts the body of a request with these fields in a budget that other connections share; nil when there is none.
    var holdBody: ((_ headers: [HTTPField]) -> HeldBytes)?
    var holdHeader: HeaderHolder?
    /// As a client, counts the responses that are arriving.
    package var responseBudget: ByteBudget?
    /// The limit and the budget of a request whose body exceeds ``HTTP2Settings/maximumBodyBytes``.
    package var uploads: ((_ method: String, _ target: String, [HTTPField]) -> (limit: Int, budget: ByteBudget))?
    /// The largest frame payload that this side accepts: nghttp2 leaves SETTINGS_MAX_FRAME_SIZE at its default.
    let maximumFrameBytes = 16_384
    // These properties are internal, with accessors for other modules: the compiler checks each access to a stored property
    // that other modules see for overlaps at run time, which would cost time for every request.
    var failure: HTTP2SessionError?
    var unsentBytes = 0
    var dataBytes: UInt64 = 0
    var heldBytes = 0
    var blockSince: UInt64?
    var partsRule: ((_ method: String, _ target: String) -> Bool)?
    /// nghttp2's allocator. It must outlive every object that holds memory of it.
    let memory: SessionMemory
    let handle: OpaquePointer
    let pool = HTTP2StreamPool()
    let strings: HeaderStringCache
    let block = HeaderBlock()
    var budgets: HTTP2Budgets
    /// The stream whose header block is being received.
    var current: UnsafeMutablePointer<HTTP2Stream>?
    /// The stream that was looked up last, while it is open.
    var recent: UnsafeMutablePointer<HTTP2Stream>?
    let history = StreamHistory()
    /// Skips the client's connection preface (RFC 9113 §3.4).
    var scanner: FrameScanner
    /// WINDOW_UPDATE frames that are still normal for what this side sent.
    var windowCredit = 0
    /// Violations of the other side since ``takeProtocolErrors()``.
    var protocolErrors = 0
    /// Monotonic nanoseconds of the last ``receive(_:now:)``.
    var now: UInt64 = 0
    var actions: [Action] = []
    /// Streams that were paused before their request was sent.
    var latePauses: [Int32] = [] {
        didSet { hasLatePauses = !latePauses.isEmpty }
    }
    /// False when ``latePauses`` is empty. Checked for every sent frame, so it is stored.
    private(set) var hasLatePauses = false
    var limitHits: [HTTP2Limit] = []
    private let events = EventQueue()
    /// Where ``fill(into:)`` writes while it runs.
    private var output = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    /// How much it has written there.
    private var outputCount = 0
    /// Bytes that did not fit into the last output, and how many of them were written since.
    private var carry: [UInt8] = []
    private var carryOffset = 0

    /// Creates a session. Its first ``fill(into:)`` writes the connection preface.
    ///
    /// - Parameters:
    ///   - role: which end of the connection.
    ///   - settings: the limits; ``HTTP2Settings/problems()`` must be empty.
    ///   - connection: the description of the connection that requests carry.
    /// - Throws: ``HTTP2SessionError`` when out of memory.
    public init(role: Role, settings: HTTP2Settings, connection: HTTPConnectionInfo) throws(HTTP2SessionError) {
        precondition(settings.problems().isEmpty, "the settings must be valid")
        self.role = role
        self.settings = settings
        self.connection = connection
        budgets = HTTP2Budgets(settings)
        scanner = FrameScanner(prefaceBytes: role == .server ? 24 : 0)
        let memory = SessionMemory()
        self.memory = memory
        strings = HeaderStringCache(memory)
        guard let handle = makeHandle(role, memory) else {
            throw .protocolViolation(code: NGHTTP2_ERR_NOMEM.rawValue)
        }
        self.handle = handle
        // Every callback gets this pointer. It is not retained, because callbacks run only inside calls that this object makes,
        // and `deinit` deletes the handle.
        setUserData(handle, Unmanaged.passUnretained(self).toOpaque())
        submitSettings()
        if role == .client, settings.firstStream > 1 {
            _ = nghttp2_session_set_next_stream_id(handle, settings.firstStream)
        }
    }

    deinit {
        nghttp2_session_del(handle)
    }

    private func submitSettings() {
        var entries = [
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE.rawValue),
                value: UInt32(settings.streamWindowBytes)
            ),
            nghttp2_settings_entry(
                settings_id: Int32(NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE.rawValue),
                value: UInt32(clamping: settings.maximumHeaderListBytes)
            ),
        ]
        if role == .server {
            entries.append(
                nghttp2_settings_entry(
                    settings_id: Int32(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS.rawValue),
                    value: settings.maximumConcurrentStreams
                )
            )
        } else {
            entries.append(
                nghttp2_settings_entry(settings_id: Int32(NGHTTP2_SETTINGS_ENABLE_PUSH.rawValue), value: 0)
            )
        }
        _ = nghttp2_submit_settings(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), entries, entries.count)
        let window = settings.connectionWindowBytes
        _ = nghttp2_session_set_local_window_size(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), 0, window)
    }

    /// Counts the bodies of requests against budgets that the session shares with other connections. `budget` runs inside
    /// ``receive(_:now:)`` when a body begins, and must not use the session.
    package func countBodies(in budget: @escaping (_ headers: [HTTPField]) -> HeldBytes) { holdBody = budget }

    /// Takes bytes from the other side.
    ///
    /// - Parameters:
    ///   - bytes: the next bytes of the connection; they need not end with a frame.
    ///   - now: monotonic nanoseconds, for the budgets.
    /// - Returns: nil, or why the connection must end once ``fill(into:)`` writes nothing more.
    public func receive(_ bytes: UnsafeRawBufferPointer, now: UInt64) -> HTTP2SessionError? {
        self.now = now
        if let error { return error }
        guard bytes.count > 0 else { return nil }
        take(bytes)
        countUnfinishedHeader()
        runActions()
        return error
    }

    /// The next event, or nil when there is none. Take them all after each ``receive(_:now:)`` and ``fill(into:)``.
    public func nextEvent() -> HTTP2Event? { events.next() }

    /// Writes bytes for the other side.
    ///
    /// - Parameter target: where to; must not be empty.
    /// - Returns: how many bytes were written; fewer than fit when there is nothing more to send now.
    public func fill(into target: UnsafeMutableRawBufferPointer) -> Int {
        output = target
        outputCount = takeCarry(into: target)
        defer { output = UnsafeMutableRawBufferPointer(start: nil, count: 0) }
        while outputCount < target.count {
            var data: UnsafePointer<UInt8>?
            let count = nghttp2_session_mem_send(handle, &data)
            guard count > 0, let data else {
                if count < 0 { fail(.protocolViolation(code: Int32(count))) }
                if count == 0, runActions() { continue }
                break
            }
            put(UnsafeRawBufferPointer(start: data, count: count))
        }
        return outputCount
    }

    /// Writes to the output. Copies the rest when it does not fit, because the memory belongs to nghttp2 or the stream.
    private func put(_ bytes: UnsafeRawBufferPointer) {
        let fitting = min(bytes.count, output.count - outputCount)
        if fitting > 0, let target = output.baseAddress, let source = bytes.baseAddress {
            (target + outputCount).copyMemory(from: source, byteCount: fitting)
        }
        outputCount += fitting
        if fitting < bytes.count { carry.append(contentsOf: bytes[fitting...]) }
    }

    /// Runs inside nghttp2: writes a DATA frame with the last `count` bytes that were taken from a stream's body.
    func sendData(_ slot: UnsafeMutablePointer<HTTP2Stream>, _ header: UnsafeRawBufferPointer, _ count: Int) -> Int32 {
        // nghttp2 calls again with the next output.
        guard outputCount < output.count else { return NGHTTP2_ERR_WOULDBLOCK.rawValue }
        put(header)
        let end = slot.pointee.outgoingOffset
        slot.pointee.outgoing.withUnsafeBytes { put(UnsafeRawBufferPointer(rebasing: $0[end - count..<end])) }
        if end == slot.pointee.outgoing.count {
            // Frees the body early, so that the next one can use the memory while it is in the processor's cache.
            slot.pointee.outgoing = []
            slot.pointee.outgoingOffset = 0
        }
        return 0
    }

    private func takeCarry(into target: UnsafeMutableRawBufferPointer) -> Int {
        guard carryOffset < carry.count else { return 0 }
        let count = min(carry.count - carryOffset, target.count)
        carry.withUnsafeBytes { bytes in
            target.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[carryOffset..<carryOffset + count]))
        }
        carryOffset += count
        if carryOffset == carry.count {
            carry.removeAll(keepingCapacity: true)
            carryOffset = 0
        }
        return count
    }

    /// True when ``fill(into:)`` would write bytes, if flow control allows it.
    public var wantsToSend: Bool {
        carryOffset < carry.count || !actions.isEmpty || nghttp2_session_want_write(handle) != 0
    }

    /// True when both sides are done and everything is sent: close the connection.
    public var isFinished: Bool {
        !wantsToSend && (error != nil || nghttp2_session_want_read(handle) == 0)
    }

    /// Frees memory that is kept for further streams. For an idle session.
    package func releaseSpareMemory() { memory.trim() }

    /// How many streams are open.
    public var openStreams: Int { pool.openCount }

    /// Body bytes that the other side accepts now on all streams together; zero or less when its window is used up.
    package var sendWindow: Int { Int(nghttp2_session_get_remote_window_size(handle)) }

    /// Streams that the other side allows this side to have open at once. The session holds further requests back.
    public var peerConcurrentStreams: Int {
        Int(nghttp2_session_get_remote_settings(handle, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS))
    }

    /// The limits that were hit since the last call, in order.
    public func takeLimitHits() -> [HTTP2Limit] {
        if limitHits.isEmpty { return [] }
        defer { limitHits = [] }
        return limitHits
    }

    /// How many streams and connections were ended for the other side's violations since the last call.
    public func takeProtocolErrors() -> Int {
        defer { protocolErrors = 0 }
        return protocolErrors
    }

    func emit(_ event: consuming HTTP2Event) {
        events.append(event)
    }

    func fail(_ error: HTTP2SessionError) {
        guard failure == nil else { return }
        failure = error
        if case .protocolViolation = error { protocolErrors += 1 }
    }

    /// Spends from a budget. When it is used up, the session ends with ENHANCE_YOUR_CALM (RFC 9113 §10.5).
    func spend(_ limit: HTTP2Limit, _ budget: WritableKeyPath<HTTP2Budgets, RateBudget>) {
        if budgets[keyPath: budget].spend(now: now) || error != nil { return }
        limitHits.append(limit)
        fail(.limitExceeded(limit))
        actions.append(.terminate(code: NGHTTP2_ENHANCE_YOUR_CALM.rawValue))
    }

    /// Does the work that callbacks have postponed.
    ///
    /// - Returns: true when there was any.
    @discardableResult
    func runActions() -> Bool {
        if actions.isEmpty { return false }
        let due = actions
        actions.removeAll(keepingCapacity: true)
        for action in due {
            switch action {
            case .reset(let stream, let code):
                reset(stream: stream, code: code)
            case .terminate(let code):
                _ = nghttp2_session_terminate_session(handle, code)
            case .refuseHeaders(let stream):
                _ = respond(to: stream, with: HTTPResponse(status: 431), date: [])
            case .continueRequest(let stream):
                sendContinue(stream)
            case .applyPause(let stream):
                applyPause(stream)
            }
        }
        return true
    }
}

/// The refilling budgets of ``HTTP2Settings``.
struct HTTP2Budgets {
    var resetsReceived: RateBudget
    var resetsSent: RateBudget
    var pings: RateBudget
    var settingsFrames: RateBudget
    var emptyFrames: RateBudget
    var continuationFrames: RateBudget
    var windowUpdates: RateBudget
    var otherFrames: RateBudget
    var lateDataFrames: RateBudget
    var smallFrames: RateBudget

    init(_ settings: HTTP2Settings) {
        let window = settings.budgetWindow
        resetsReceived = RateBudget(capacity: settings.resetsReceived, window: window)
        resetsSent = RateBudget(capacity: settings.resetsSent, window: window)
        pings = RateBudget(capacity: settings.pings, window: window)
        settingsFrames = RateBudget(capacity: settings.settingsFrames, window: window)
        emptyFrames = RateBudget(capacity: settings.emptyFrames, window: window)
        continuationFrames = RateBudget(capacity: settings.continuationFrames, window: window)
        windowUpdates = RateBudget(capacity: settings.windowUpdates, window: window)
        otherFrames = RateBudget(capacity: settings.otherFrames, window: window)
        lateDataFrames = RateBudget(capacity: settings.lateDataFrames, window: window)
        smallFrames = RateBudget(capacity: settings.smallFrames, window: window)
    }
}
