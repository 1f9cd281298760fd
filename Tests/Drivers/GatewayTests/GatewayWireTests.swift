import EventModel
import SansIO
import Testing

@testable import Gateway
@testable import Simulation

@Suite struct GatewayWireTests {
    @Test func mutatedMessagesAreRefusedOrSurviveARoundTrip() {
        var random = SeededGenerator(seed: 38)
        let (account, fields) = (GatewayScene.tenant, [HTTPField("host", "example.com")])
        let connection = HTTPConnectionInfo(remoteAddress: "::1", isSecure: true, majorVersion: 2)
        let request = HTTPRequest(method: "POST", target: "/", headers: fields, body: [1, 2], connection: connection)
        let response = HTTPResponse(status: 200, headers: fields, body: [3])
        func fuzz(_ valid: [UInt8], _ recode: ([UInt8]) -> [UInt8]?) {
            #expect(recode(valid) == valid)
            for _ in 0..<2_000 {
                var bytes = valid
                bytes[random.below(bytes.count)] = UInt8(random.below(256))
                if let read = recode(Array(bytes.prefix(random.below(3 * bytes.count)))) {
                    #expect(recode(read) == read)
                }
            }
        }
        fuzz(GatewayRequest(account: account, isKnownClient: true, request: request).encoded) {
            GatewayRequest(decoding: $0)?.encoded
        }
        fuzz(GatewayResponse(response: response, isKnownClient: true, endsConnection: false).encoded) {
            GatewayResponse(decoding: $0)?.encoded
        }
        fuzz(KeyChallenge(account: account, keyID: "K", text: "t").encoded) { KeyChallenge(decoding: $0)?.encoded }
        fuzz(GatewayFrame(kind: .result, number: 9, payload: [1]).encoded) { GatewayFrame(decoding: $0)?.encoded }
        fuzz(KeyList([("A", account), ("B", account)]).encoded) { bytes in
            guard let list = KeyList(decoding: bytes), (0..<list.count).allSatisfy({ list[$0] != nil }) else {
                return nil
            }
            return list.encoded
        }
    }

    @Test func keyIDsEncodeEveryAccount() throws {
        var random = SeededGenerator(seed: 38)
        for number in [0, 999_999_999_999] + (0..<200).map({ _ in random.next() % 1_000_000_000_000 }) {
            let account = try #require(AccountID(number: number))
            for kind in AccessKeyID.Kind.allCases {
                let id = AccessKeyID.make(kind, account: account, using: &random)
                #expect(id.count == 20 && id.hasPrefix(kind.rawValue) && AccessKeyID.account(of: id) == account)
            }
        }
        #expect(AccessKeyID.account(of: "AKIA9AAAAAAB7ZZZZZZZ")?.number == 63)
    }

    @Test(arguments: [
        "", "AKIAAAAAAAAB7ZZZZZZZ", "AKIA977777777ZZZZZZZ", "AKIA9AAAAAAB7ZZZZZZ0", "AROA9AAAAAAB7ZZZZZZZ",
    ])
    func otherIDsEncodeNoAccount(id: String) { #expect(AccessKeyID.account(of: id) == nil) }
}
