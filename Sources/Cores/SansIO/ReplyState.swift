/// The state of a request, for implementations of ``HTTPReply``. It ensures that ``HTTPReply/onCancel`` runs at most
/// once.
///
/// Its functions return an action instead of running it, because the action may use the reply.
public struct ReplyState {
    /// The action for a client that disconnects before the answer.
    public private(set) var onCancel: (() -> Void)?
    /// Whether the request is answered.
    public private(set) var isAnswered = false
    /// Whether the client disconnected before the answer.
    public private(set) var isCancelled = false

    /// The state of a new request.
    public init() {}

    /// Records an answer; false if there already is one.
    public mutating func answer() -> Bool {
        guard !isAnswered else { return false }
        isAnswered = true
        onCancel = nil
        return true
    }

    /// Sets the action for a client that disconnects.
    ///
    /// - Parameter action: the action, or nil for none.
    /// - Returns: the action if the client has already disconnected; the caller must run it.
    public mutating func setOnCancel(_ action: (() -> Void)?) -> (() -> Void)? {
        guard !isAnswered else { return nil }
        if isCancelled { return action }
        onCancel = action
        return nil
    }

    /// Records that the client disconnected.
    ///
    /// - Returns: the action; the caller must run it.
    public mutating func cancel() -> (() -> Void)? {
        guard !isAnswered, !isCancelled else { return nil }
        isCancelled = true
        defer { onCancel = nil }
        return onCancel
    }
}
