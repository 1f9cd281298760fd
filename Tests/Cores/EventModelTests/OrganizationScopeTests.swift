import EventModel
import SansIO
import Testing

/// The organizations that a certificate covers, by its DNS names (architecture §6).
@Suite struct OrganizationScopeTests {
    private func scope(_ names: String...) -> OrganizationScope {
        AccountScope(CertificateIdentity(uris: [], dnsNames: names), trustDomain: "example.com").organizations
    }

    private func place(_ id: String, _ paths: String...) -> OrganizationPlace {
        OrganizationPlace(id: id, paths: paths)
    }

    @Test func aNamedOrganizationIsCoveredWithAllItsPaths() {
        let scope = scope("123456789012.account.example.com", "o-1.organization.example.com", "localhost")
        #expect(scope.covered(place("o-1", "o-1/r-1/ou-1/")) == place("o-1", "o-1/r-1/ou-1/"))
        #expect(scope.covered(place("o-1")) == place("o-1"))
        for other in ["o-2", "o-12", "o", "", "O-1", "o-1/", "o-1/r-1"] { #expect(scope.covered(place(other)) == nil) }
        #expect(scope.covered(place("o-1", "o-2/r-1/", "o-12/r-1/", "o-1/r-1/")) == place("o-1", "o-1/r-1/"))
    }

    @Test func aNamedUnitCoversTheOrganizationAndThePathsBelow() {
        let scope = scope("OU-1.r-1.o-1.organization.example.com")
        #expect(scope.paths == ["o-1/r-1/ou-1/"])
        let stated = place("o-1", "o-1/r-1/ou-1/", "o-1/r-1/ou-1/ou-2/", "o-1/r-1/ou-12/", "o-1/r-1/")
        #expect(scope.covered(stated) == place("o-1", "o-1/r-1/ou-1/", "o-1/r-1/ou-1/ou-2/"))
    }

    @Test func theWildcardCoversEveryOrganization() {
        let scope = scope("*.organization.example.com")
        #expect(scope.isEverything && scope.paths.isEmpty)
        #expect(scope.covered(place("o-2", "o-2/r-1/")) == place("o-2", "o-2/r-1/"))
    }

    @Test(arguments: [
        "", "organization.example.com", ".organization.example.com", "*.example.com", "*.o-1.organization.example.com",
        "o-*.organization.example.com", "o-1..organization.example.com", ".o-1.organization.example.com",
        "o-1.organization.example.org", "o-1.organization.a.example.com", "o-1.organization.example.com.evil",
        "o-1.r-1.organization.example.com", "x.organization.example.com", "o-1.account.example.com",
        "*.account.example.com", "o-1.organization.badexample.com",
    ])
    func otherNamesCoverNone(_ name: String) {
        #expect(scope(name) == OrganizationScope())
    }

    @Test func theNameToAddIsOneThatCovers() {
        let name = OrganizationScope.name(of: "o-a1b2c3", trustDomain: "example.com")
        #expect(scope(name).covered(place("o-a1b2c3")) != nil)
    }
}
