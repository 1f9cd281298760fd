import Cluster
import SansIO

/// A model of mutual TLS for tunnels. Each end sends the serial number of its certificate and a nonce, signed. Records are masked,
/// numbered and authenticated with a key that follows from both, so a relay that changes, repeats or drops bytes is detected.
final class SimulatedCipher: TunnelCipher {
    private unowned let machine: Machine
    private let authority: SimulatedAuthority
    private let serial: UInt64
    private let isClient: Bool
    private var certificate: SimulatedCertificate?
    private var key: UInt64 = 0
    private var numbers: (sent: UInt64, received: UInt64)
    private var hello: [UInt8] = []
    private var input: [UInt8] = []
    private var output: [UInt8] = []

    private static let helloBytes: Int = 24
    private static let recordBytes: Int = 16 << 10

    init(_ machine: Machine, authority: SimulatedAuthority, isClient: Bool) {
        (self.machine, self.authority, self.isClient) = (machine, authority, isClient)
        serial = machine.certificate.serial
        numbers = isClient ? (0, 1 << 63) : (1 << 63, 0)
        hello.appendInteger(serial)
        hello.appendInteger(machine.generator.next())
        let secret = authority.secret(of: authority.enter(machine.certificate)) ?? 0
        hello.appendInteger(KeyedSum.of(hello[...], key: secret))
        key = KeyedSum.of(hello[...], key: secret)
        if isClient { output = hello }
    }

    var peer: CertificateIdentity? { certificate?.identity }

    var hasFormerCertificate: Bool { machine.certificate.serial != serial }

    func decrypt(_ bytes: [UInt8]) throws -> [UInt8] {
        input += bytes
        if certificate == nil, input.count >= Self.helloBytes { try readHello() }
        var plaintext: [UInt8] = []
        while certificate != nil {
            var reader = ByteReader(input)
            guard let length = reader.integer(UInt16.self), let body = reader.range(Int(length)),
                let tag = reader.integer(UInt64.self)
            else { break }
            numbers.received += 1
            guard tag == KeyedSum.of(input[body], key: key ^ numbers.received) else {
                throw PeerLinkError(.broken, "bad record MAC")
            }
            plaintext += masked(input[body])
            input.removeFirst(reader.position)
        }
        return plaintext
    }

    private func readHello() throws {
        guard let other = authority.certificate(serial: KeyedSum.read(input[...])),
            let secret = authority.secret(of: authority.enter(other)),
            KeyedSum.read(input[16...]) == KeyedSum.of(input[..<16], key: secret)
        else { throw PeerLinkError(.handshake, "bad signature") }
        key ^= KeyedSum.of(input[..<Self.helloBytes], key: secret)
        input.removeFirst(Self.helloBytes)
        certificate = other
        try revalidate()
        if !isClient { output = hello }
    }

    func encrypt(_ bytes: [UInt8]) {
        for start in stride(from: 0, to: bytes.count, by: Self.recordBytes) {
            let body = masked(bytes[start...].prefix(Self.recordBytes))
            numbers.sent += 1
            output.appendInteger(UInt16(body.count))
            output += body
            output.appendInteger(KeyedSum.of(body[...], key: key ^ numbers.sent))
        }
    }

    /// Hides whole words, which is enough to tell ciphertext from text, and fast in a debug build.
    private func masked(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        var result = Array(bytes)
        result.withUnsafeMutableBytes { raw in
            let words = raw.bindMemory(to: UInt64.self)
            var index = 0
            while index < words.count {
                words[index] ^= key
                index += 1
            }
        }
        return result
    }

    func takeOutput() -> [UInt8] {
        defer { output = [] }
        return output
    }

    func revalidate() throws {
        if let reason = certificate?.refusal(by: machine) { throw PeerLinkError(.handshake, reason) }
    }
}
