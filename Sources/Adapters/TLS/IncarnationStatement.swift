import COpenSSL
import SansIO
import Synchronization

/// The table that the contexts of a ``CertificateStore`` share.
final class SharedIncarnations: Sendable {
    let table: Mutex<IncarnationTable> = Mutex(IncarnationTable())
}

/// The content of a TLS extension, which the handshake authenticates. An end that sends none is of the first incarnation.
struct IncarnationStatement {
    var incarnation: Incarnation = .first
    /// Whether the client only exchanges signed successions. Neither end refuses the other, and the client remains anonymous.
    var isInquiry: Bool = false

    /// From the range for private use (RFC 8446 §11).
    private static let extensionType: UInt32 = 0xFF42
    private static let byteCount: Int = 17

    private var bytes: [UInt8] {
        [incarnation.epoch, incarnation.id].flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
            + [isInquiry ? 1 : 0]
    }

    /// Lets the sessions of an `SSL_CTX` send and receive statements. A server responds only to a client that has sent one.
    static func register(in context: OpaquePointer) -> Int32 {
        let messages = SSL_EXT_TLS1_3_ONLY | SSL_EXT_CLIENT_HELLO | SSL_EXT_TLS1_3_ENCRYPTED_EXTENSIONS
        return SSL_CTX_add_custom_ext(context, extensionType, UInt32(messages), add, release, nil, parse, nil)
    }

    private static let add: SSL_custom_ext_add_cb_ex = { ssl, _, _, output, count, _, _, _, _ in
        guard let ssl, let bytes = TLSCallbacks.session(of: ssl)?.ownStatement?.bytes else { return 0 }
        let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: bytes.count)
        copy.initialize(from: bytes, count: bytes.count)
        output?.pointee = UnsafePointer(copy)
        count?.pointee = bytes.count
        return 1
    }

    private static let release: SSL_custom_ext_free_cb_ex = { _, _, _, bytes, _ in bytes?.deallocate() }

    /// Skips further bytes, which a later release may add.
    private static let parse: SSL_custom_ext_parse_cb_ex = { ssl, _, _, input, count, _, _, alert, _ in
        guard let ssl, let input, count >= byteCount, let session = TLSCallbacks.session(of: ssl) else {
            alert?.pointee = SSL_AD_DECODE_ERROR
            return 0
        }
        let numbers: [UInt64] = [0..<8, 8..<16].map { $0.reduce(0) { $0 << 8 | UInt64(input[$1]) } }
        session.peerStatement = IncarnationStatement(
            incarnation: Incarnation(epoch: numbers[0], id: numbers[1]),
            isInquiry: session.context.role == .server && input[16] & 1 == 1
        )
        return 1
    }
}

extension TLSSession {
    /// Nil for a client that knows of no promotion, so that its handshakes do not change.
    fileprivate var ownStatement: IncarnationStatement? {
        guard let table = context.incarnations?.table.withLock({ $0 }) else { return nil }
        let isNeeded = context.role == .server || context.isForInquiries || table.own > .first || !table.others.isEmpty
        return isNeeded ? IncarnationStatement(incarnation: table.own, isInquiry: context.isForInquiries) : nil
    }

    /// Why the other end is refused, if a later incarnation of its cell is known.
    var supersession: TLSError? {
        guard !context.isForInquiries, let others = context.incarnations?.table.withLock({ $0.others }),
            !others.isEmpty, let uri = peerIdentity?.uris.first, let slash = uri.lastIndex(of: "/"),
            let known = others[String(uri[...slash])], peerStatement.incarnation < known
        else { return nil }
        let reason = "\(uri) is of incarnation \(peerStatement.incarnation), which \(known) has superseded"
        return TLSError(.superseded, operation: "incarnation check", reason: reason)
    }
}
