import SansIO

/// The certificate authority of a world and its revocation list.
public final class CertificateRegistry {
    private unowned let world: World
    private var lastSerial: UInt64 = 0
    /// Called when a machine's certificate, or its knowledge about other certificates, has changed. In production, a
    /// reload of files has this effect.
    public var onChange: ((Machine) -> Void)?

    init(world: World) {
        self.world = world
    }

    /// Creates a certificate with a new serial number.
    public func issue(_ identity: CertificateIdentity, authority: UInt64 = 1) -> SimulatedCertificate {
        lastSerial += 1
        return SimulatedCertificate(identity: identity, serial: lastSerial, authority: authority)
    }

    /// Replaces a machine's certificate with a new one, which has the same names unless others are given.
    public func renew(_ machine: Machine, as identity: CertificateIdentity? = nil, authority: UInt64? = nil) {
        machine.certificate = issue(
            identity ?? machine.certificate.identity,
            authority: authority ?? machine.certificate.authority
        )
        changed(machine)
    }

    /// Puts a certificate on the revocation list, which all machines receive at once.
    public func revoke(_ serial: UInt64) {
        for machine in world.machines {
            machine.revokedSerials.insert(serial)
            changed(machine)
        }
    }

    /// Tells a machine's process that certificates have changed, as soon as the process can run.
    public func changed(_ machine: Machine) {
        onChange?(machine)
        machine.later(1) { [unowned machine] in machine.node?.certificatesChanged() }
    }
}
