import SansIO

/// What every driver of the control plane runs on. Belongs to the shard.
package struct TrustPorts {
    package let certificates: any CertificatePort
    package let trust: any TrustStorePort
    package let side: any SidePort
    package let clock: any ClockPort
    package let log: TrustLog
    /// Unpredictable in production, because tokens are made of it.
    package let random: () -> UInt64

    package init(
        certificates: any CertificatePort,
        trust: any TrustStorePort,
        side: any SidePort,
        clock: any ClockPort,
        log: TrustLog,
        random: @escaping () -> UInt64
    ) {
        self.certificates = certificates
        self.trust = trust
        self.side = side
        self.clock = clock
        self.log = log
        self.random = random
    }

    package var generator: Generator { Generator(source: random) }

    package struct Generator: RandomNumberGenerator {
        let source: () -> UInt64

        package func next() -> UInt64 { source() }
    }
}
