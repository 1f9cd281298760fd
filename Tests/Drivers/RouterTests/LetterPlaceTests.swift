import Letters
import Testing

@Suite struct LetterPlaceTests {
    private static let refusals: [LetterRefusal?] = [nil, .forNow("later"), .forGood("never")]

    /// Every combination of the facts about a letter whose event can be read.
    private static var situations: [LetterSituation] {
        var all = LetterSituation.Queue.allCases.map { LetterSituation(queue: $0, isKeeping: true) }
        func vary<Value>(_ field: WritableKeyPath<LetterSituation, Value>, _ values: [Value]) {
            all = all.flatMap { situation in
                values.map { value in
                    var varied = situation
                    varied[keyPath: field] = value
                    return varied
                }
            }
        }
        for field in [\LetterSituation.isKeeping, \.hasDestination, \.isMoving] { vary(field, [false, true]) }
        for field in [\LetterSituation.keyRefusal, \.destinationRefusal, \.queueRefusal] { vary(field, refusals) }
        vary(\.keepingFailure, [nil, "the disk is full"])
        return all
    }

    @Test func onlyAChoiceDropsALetterAndNoPlaceIsAskedTwice() {
        for letter in Self.situations {
            switch LetterPlace(for: letter) {
            case .drop: #expect(!letter.isMoving && (!letter.isKeeping || letter.keyRefusal == .forGood("never")))
            case .destination: #expect(letter.hasDestination && letter.destinationRefusal == nil)
            case .targetQueue:
                #expect(letter.queue == .ofTarget && letter.queueRefusal == nil && letter.keyRefusal == nil)
            case .subscriberQueue: #expect(letter.queue == .ofSubscriber && letter.queueRefusal == nil)
            case .kept: #expect(letter.isKeeping && letter.keepingFailure == nil)
            case .waitToBeKept: #expect(letter.isKeeping && letter.keepingFailure != nil)
            case .wait: break
            }
        }
    }

    @Test func aLetterPassesItsPlacesInOrder() {
        var letter = LetterSituation(queue: .ofTarget, isKeeping: true)
        letter.hasDestination = true
        #expect(LetterPlace(for: letter) == .destination)
        letter.destinationRefusal = .forGood("denied")
        #expect(LetterPlace(for: letter) == .targetQueue)
        letter.queueRefusal = .forNow("suspended")
        #expect(LetterPlace(for: letter) == .wait("suspended"))
        letter.queue = .ofSubscriber
        #expect(LetterPlace(for: letter) == .kept(refusal: "suspended"))
        letter.keepingFailure = "full"
        #expect(LetterPlace(for: letter) == .waitToBeKept("full"))
        letter.isKeeping = false
        #expect(LetterPlace(for: letter) == .wait("suspended"))
        letter.queueRefusal = .forGood("missing")
        #expect(LetterPlace(for: letter) == .drop(reason: "missing"))
    }

    @Test(arguments: [
        ("events", "rule/orders/audit", ["audit", "orders/audit"], ["orders", "rule", "default/audit"]),
        ("events", "rule/audit", ["audit", "default/audit"], ["rule", "default"]),
        ("events", "rule/aws.partner/shop/1/audit", ["audit"], ["shop", "1", "aws.partner"]),
        ("events", "event-bus/aws.partner/shop/1", ["aws.partner/shop/1"], ["1", "shop", "event-bus"]),
        ("events", "api-destination/hook/5c8a", ["hook"], ["5c8a", "api-destination"]),
        ("scheduler", "schedule/nightly/report", ["report", "nightly/report"], ["nightly", "schedule"]),
        ("lambda", "function:bill:live", ["bill", "bill:live", "lambda:bill:live"], ["live", "function"]),
        ("logs", "log-group:/aws/events/shop", ["/aws/events/shop"], ["shop", "events"]),
        ("sqs", "orders", ["orders", "sqs:orders"], ["sqs", "us-east-1", "111122223333"]),
    ])
    func aFilterTakesOnlyTheNamesOfAResource(service: String, resource: String, own: [String], other: [String]) {
        let arn = "arn:aws:\(service):us-east-1:111122223333:\(resource)"
        let names = Set(LetterChoice.names(of: arn))
        #expect(names.isSuperset(of: own + [arn]) && names.isDisjoint(with: other))
    }
}
