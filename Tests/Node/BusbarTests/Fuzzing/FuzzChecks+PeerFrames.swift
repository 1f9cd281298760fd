import Compression
import EventModel
import PeerProtocol
import SansIO

extension FuzzChecks {
    /// Gives the input to the decoder of every frame between cells and edges. What one accepts must survive a round trip.
    static func peerFrame(_ input: [UInt8]) throws {
        try roundTrip(input, { try VerdictFrame(decoding: $0) }, { $0.encoded() })
        try roundTrip(input, TargetMessage.init(decoding:), \.encoded)
        try roundTrip(input, CallFrame.init(decoding:), \.encoded)
        try roundTrip(input, { CallResponse(decoding: $0) }, \.encoded)
        try roundTrip(input, MoveFrame.init(decoding:), \.encoded)
        try roundTrip(input, MoveAnswer.init(decoding:), \.encoded)
        try roundTrip(input, UplinkGreeting.init(decoding:), \.encoded)
        try roundTrip(input, UplinkTerms.init(decoding:), \.encoded)
        try roundTrip(input, CellRoster.init(decoding:), \.encoded)
        try roundTrip(input, TunnelFrame.decode, \.encoded)
        try roundTrip(input, { try ChannelMessage.decode($0) }, \.encoded)
        try forwardFrame(input)
        var decoder = CompactDecoder(ZstdPrefixCompressor())
        _ = try? decoder.decode(input)
    }

    /// Encoders may shorten what they send, such as a reason, so the first round trip may change a value.
    private static func roundTrip<Frame: Equatable>(
        _ input: [UInt8],
        _ decode: ([UInt8]) throws -> Frame?,
        _ encode: (Frame) -> [UInt8]
    ) throws {
        guard let frame = try? decode(input) else { return }
        guard let sent = try decode(encode(frame)) else { throw Contradiction(text: "\(frame) cannot be sent") }
        try require(try decode(encode(sent)) == sent, "\(sent) changes when it is sent")
    }

    /// Sends the entries to two targets.
    private static func share(_ entries: [ForwardEntry]) throws {
        var copies = Array(entries.prefix(128))
        for var entry in copies {
            entry.id.target &+= 1
            copies.append(entry)
        }
        let frame = ForwardFrame.encode(copies, origin: 1)
        guard let bytes = SharedFrame.encode(frame, of: copies), frame.count <= FrameLimits().frameBytes else { return }
        try require(try SharedFrame(bytes, limits: FrameLimits()).expanded() == frame, "sharing changes a frame")
    }

    private static func forwardFrame(_ input: [UInt8]) throws {
        _ = try? ForwardFrame.expanded(input, by: ZlibCompressor())
        if SharedFrame.isShared(input), let shared = try? SharedFrame(input, limits: FrameLimits()),
            let frame = try? shared.expanded()
        {
            try require(frame.count == shared.expandedBytes, "a shared frame does not have its announced size")
        }
        var entries: [ForwardEntry] = []
        for case .entry(let entry) in (try? ForwardFrame(decoding: input))?.items ?? [] { entries.append(entry) }
        if !entries.isEmpty {
            let again = try ForwardFrame(decoding: ForwardFrame.encode(entries, origin: 1))
            try require(again.items == entries.map { .entry($0) }, "entries change when they are sent")
            try share(entries)
        }
        // The second message of each kind refers to the first.
        let compressor = ZstdPrefixCompressor()
        var (encoder, decoder) = (CompactEncoder(compressor), CompactDecoder(compressor))
        for kind in [ChannelMessage.Kind.question, .answer, .question] {
            let message = ChannelMessage(kind, number: 1, body: input)
            try require(try decoder.decode(encoder.encode(message)) == message, "the compact form changes \(message)")
        }
    }
}
