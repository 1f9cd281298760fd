import SansIO

/// What an expression is evaluated on.
public struct ExpressionInput: Sendable {
    /// The parts of one event. Each is valid JSON, or empty if the event has no such part.
    public struct Event: Hashable, Sendable {
        /// `$events.Data`
        public var data: [UInt8]
        /// `$events.Metadata`
        public var metadata: [UInt8]
        /// `$events.SystemMetadata`
        public var systemMetadata: [UInt8]

        /// Creates an event.
        public init(data: [UInt8], metadata: [UInt8], systemMetadata: [UInt8]) {
            self.data = data
            self.metadata = metadata
            self.systemMetadata = systemMetadata
        }
    }

    /// What `$events` is.
    public enum Events: Hashable, Sendable {
        /// An object of the three parts.
        case one(Event)
        /// An array of such objects.
        case batch([Event])
    }

    /// What `$events` is.
    public var events: Events
    /// The time of `$now` and `$millis`.
    public var now: Timestamp
    /// Determines `$random`, `$shuffle` and `$uuid`.
    public var seed: UInt64

    /// Creates the input of one event or of a batch.
    public init(_ events: Events, now: Timestamp, seed: UInt64) {
        self.events = events
        self.now = now
        self.seed = seed
    }

    /// Creates the input of one event.
    public init(data: [UInt8], metadata: [UInt8], systemMetadata: [UInt8], now: Timestamp, seed: UInt64) {
        self.init(.one(Event(data: data, metadata: metadata, systemMetadata: systemMetadata)), now: now, seed: seed)
    }

    /// Creates the input of a batch.
    public init(batch: [Event], now: Timestamp, seed: UInt64) { self.init(.batch(batch), now: now, seed: seed) }

    /// Calls `body` with the value of `$events`, which is valid until it returns.
    func withValue<Answer>(in heap: Heap, _ body: (Value) throws -> Answer) throws -> Answer {
        switch events {
        case .one(let event):
            return try event.data.withUnsafeBufferPointer { data in
                try event.metadata.withUnsafeBufferPointer { metadata in
                    try event.systemMetadata.withUnsafeBufferPointer { system in
                        try body(
                            try Self.object(
                                Text(borrowing: data),
                                Text(borrowing: metadata),
                                Text(borrowing: system),
                                in: heap
                            )
                        )
                    }
                }
            }
        case .batch(let events):
            var items: Run<Value> = try Run(capacity: events.count, in: heap)
            for event in events {
                let parts: [Text] = try [event.data, event.metadata, event.systemMetadata].map {
                    try Text(copying: $0, in: heap)
                }
                try items.append(try Self.object(parts[0], parts[1], parts[2], in: heap), in: heap)
            }
            return try body(try heap.array(items))
        }
    }

    private static func object(_ data: Text, _ metadata: Text, _ system: Text, in heap: Heap) throws -> Value {
        let members: Members = try Members(capacity: 3, in: heap)
        if !data.isEmpty { try members.set(Text("Data"), toJSON: data, in: heap) }
        if !metadata.isEmpty { try members.set(Text("Metadata"), toJSON: metadata, in: heap) }
        if !system.isEmpty { try members.set(Text("SystemMetadata"), toJSON: system, in: heap) }
        return .object(members)
    }
}

/// What an expression gave.
public struct ExpressionResult: Hashable, Sendable {
    /// The result as JSON, or the text of a string without quotation marks and escapes.
    public var bytes: [UInt8]
    /// Whether the result is a string.
    public var isString: Bool
    /// The steps that the evaluation used.
    public var steps: Int
}
