import Assembly
import Brokers
import EventModel
import Foundation
import HTTPTargets
import MQTT
import TestSupport
import Testing

@testable import NodeSettings

@Suite struct BrokerConfigurationTests {
    private func parse(_ brokers: String) throws -> [BrokerGrant] {
        let text = """
            data: /d
            listeners: [{port: 0}]
            admin: {port: 0}
            accounts: [{id: "444455556666", keys: [{id: AKIAEXAMPLE, secret: 0123456789abcdef0123}]}]
            mqtt: {brokers: [\(brokers)]}
            """
        return try ConfigurationFile.parse(text, file: "f", environment: [:]).brokers
    }

    @Test func grantsNameAccountsAndRanges() throws {
        let grants = try parse(#"{url: "mqtts://Broker.local", accounts: ["111122223333", 7000xxxxxxxx, "*"]}"#)
        let (account, range) = (try #require(AccountID("111122223333")), try #require(AccountRange(prefix: "7000")))
        let url = try #require(BrokerURL("mqtts://broker.local:8883"))
        #expect(grants == [BrokerGrant(url: url, accounts: [.one(account), .range(range), .all])])
    }

    @Test(arguments: [
        (#"{accounts: ["*"]}"#, "url is missing"),
        (#"{url: "https://b", accounts: ["*"]}"#, "must be a URL like"),
        (#"{url: "mqtts://user:hidden@b", accounts: ["*"]}"#, "without a user"),
        (#"{url: "mqtts://b"}"#, "accounts needs at least one entry"),
        (#"{url: "mqtts://b", accounts: ["7000"]}"#, "not '7000'"),
        (#"{url: "mqtts://b", accounts: ["*"], account: x}"#, "not a known key"),
        (#"{url: "mqtts://b", accounts: ["*"], authorities: /dev/null}"#, "authorities cannot be used"),
        (#"{url: "mqtt://b", accounts: ["*"], authorities: /dev/null}"#, "begins with mqtts://"),
        (#"{url: "mqtts://b", accounts: ["*"]}, {url: "mqtts://b:8883", accounts: ["*"]}"#, "listed twice"),
    ])
    func aMistakeIsNamed(entry: String, expected: String) {
        let text = #expect(throws: ConfigurationFile.Invalid.self) { try parse(entry) }?.description ?? ""
        #expect(text.contains(expected) && !text.contains("hidden"), "\(text)")
    }

    @Test func noAllowedNetworkOpensLinkLocalOrMetadataAddresses() {
        let open = BrokerGuard(allowed: ["0.0.0.0/0", "::/0"].compactMap(AddressGuard.network))
        for address in ["169.254.169.254", "fe80::1", "64:ff9b::a9fe:a9fe", "fd00:ec2::254", "100.100.100.200"] {
            #expect(!open.allows(address, usesTLS: true) && !open.allows(address, usesTLS: false), "\(address)")
        }
        #expect(open.allows("10.0.0.5", usesTLS: false))
        let strict = BrokerGuard(allowed: [])
        #expect(strict.allows("93.184.216.34", usesTLS: true) && !strict.allows("93.184.216.34", usesTLS: false))
        #expect(!strict.allows("10.0.0.5", usesTLS: true) && !strict.allows("::1", usesTLS: true))
    }
}
