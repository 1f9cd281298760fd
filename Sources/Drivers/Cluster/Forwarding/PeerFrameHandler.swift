import SansIO

/// Answers the frames of other nodes: the router in production, a script in tests.
public protocol PeerFrameHandler: AnyObject {
    /// Processes one frame, and completes once with the frame of the answer, at once or later.
    ///
    /// - Parameters:
    ///   - frame: a ``ForwardFrame``, as it was received.
    ///   - identity: the identity in the sender's certificate.
    ///   - completion: receives an encoded ``VerdictFrame``.
    func answer(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void)

    /// Tells what would happen to the events of a frame, without accepting any of them.
    ///
    /// - Parameters:
    ///   - frame: a ``ForwardFrame``, as it was received.
    ///   - identity: the identity in the sender's certificate.
    ///   - completion: receives an encoded ``VerdictFrame``.
    func explain(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void)
}
