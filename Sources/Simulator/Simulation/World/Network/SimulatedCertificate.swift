import SansIO

/// The content of a certificate without its cryptography: within a simulation, only the world can create one.
public struct SimulatedCertificate: Hashable, Sendable {
    /// The names that it carries.
    public var identity: CertificateIdentity
    /// Its serial number; unique in a world.
    public var serial: UInt64
    /// The certificate authority that signed it.
    public var authority: UInt64 = 1
    /// When it expires.
    public var notAfter: Timestamp = .distantFuture

    /// Why a machine refuses it now; nil if the machine accepts it.
    public func refusal(by machine: Machine) -> String? {
        if !machine.trustedAuthorities.contains(authority) { return "the certificate's authority is not known" }
        if machine.now >= notAfter { return "the certificate has expired" }
        if machine.revokedSerials.contains(serial) { return "the certificate is revoked" }
        return nil
    }
}
