import SansIO
import Testing

@testable import CellMember
@testable import TLS

@Suite struct CertificateFitnessTests {
    @Test(arguments: [(86_400, 301, false), (86_400, 300, true), (86_400, -1, true), (600, 61, false), (600, 60, true)])
    func aMemberIsUnfitShortlyBeforeItsCertificateExpires(lifetime: Int, left: Int, isUnfit: Bool) {
        let end = Timestamp.zero + .seconds(lifetime)
        let own = CertificateValidity(kind: .own, name: "CN=a", notBefore: .zero, notAfter: end)
        let list = CertificateValidity(kind: .revocationList, name: "CN=ca", notBefore: .zero, notAfter: .zero)
        #expect((CertificateFitness.expiry(of: [list, own], now: end + .seconds(-left)) != nil) == isUnfit)
    }
}
