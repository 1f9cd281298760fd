import AccessReview
import Testing

struct AccessChangeTests {
    let key = AccessEntry(.credential, holder: "user deploy", item: "the key K1")
    let grant = AccessEntry(.grant, holder: "account B", item: "access to the bus orders")
    let total = AccessEntry(.share, holder: "account B", item: "the field detail.total")
    let email = AccessEntry(.share, holder: "account B", item: "the field detail.email")
    let acme = AccessEntry(.attachment, holder: "o-acme", item: "the guardrail perimeter")
    let shop = AccessEntry(.attachment, holder: "o-shop", item: "the guardrail perimeter")

    @Test func aChangeThatDoesWhatItNamesApplies() {
        let change = AccessChange(
            before: [key, acme],
            after: [grant],
            request: .init(adds: [grant], removes: [key, acme])
        )
        #expect(change.verdict == .apply)
        #expect(change.losses == ["user deploy loses the key K1"])
    }

    @Test func whatIsNotNamedMustStay() {
        let change = AccessChange(before: [acme], after: [shop], request: .init(adds: [shop]))
        let reason = "o-acme is no longer subject to the guardrail perimeter, which the command does not ask for"
        #expect(change.verdict == .refuse(reasons: [reason]))
    }

    @Test func aRevocationMustApply() {
        let kept = AccessChange(before: [grant], after: [grant], request: .init(removes: [grant]))
        #expect(kept.verdict == .refuse(reasons: ["account B still has access to the bus orders"]))
        let unbound = AccessChange(before: [], after: [], request: .init(adds: [acme]))
        #expect(unbound.verdict == .refuse(reasons: ["o-acme is not subject to the guardrail perimeter"]))
    }

    @Test func aReplacementNeedsConsentOnlyForItsGains() {
        let request = AccessIntent(replaces: [.init(.share, holder: "account B")])
        #expect(AccessChange(before: [total, email], after: [total], request: request).verdict == .apply)
        let wider = AccessChange(before: [total], after: [email], request: request)
        #expect(wider.verdict == .needsConsent(gains: ["account B gets the field detail.email"]))
    }

    @Test func noStateGivesAccessWithoutBeingNamedOrAgreedTo() {
        let all = [key, grant, total, acme, shop]
        let states = (0..<1 << all.count).map { bits in Set(all.indices.filter { bits >> $0 & 1 == 1 }.map { all[$0] })
        }
        for before in states {
            for after in states {
                let gives = all.contains {
                    $0.kind.restricts == before.contains($0) && before.contains($0) != after.contains($0)
                }
                #expect(
                    (AccessChange(before: before, after: after, request: .replacingAll).verdict == .apply) == !gives
                )
                let silent = AccessChange(before: before, after: after, request: .init())
                #expect((silent.verdict == .apply) == (!gives && before.isSubset(of: after)))
            }
        }
    }
}
