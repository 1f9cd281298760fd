import PeerProtocol

extension ForwardFrame {
    /// Reads the plain or the shared form, of any version.
    init?(anyForm bytes: [UInt8]) {
        guard bytes.count > 4 else { return nil }
        var bytes = bytes
        bytes[2] = bytes[2] & 0x40 | 1
        let plain = SharedFrame.isShared(bytes) ? try? SharedFrame(bytes, limits: FrameLimits()).expanded() : bytes
        guard let frame = plain.flatMap({ try? ForwardFrame(decoding: $0) }) else { return nil }
        self = frame
    }
}
