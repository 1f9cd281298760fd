import EventModel
import MemoryPorts
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// The stored format of functions.
@Suite struct FunctionRecordTests {
    @Test(arguments: [
        ("function/us-east-1/111122223333/f", #"{"created":1,"modified":2,"policies":{"":"{}"},"invocations":7}"#)
    ])
    func aStoredRecordIsEncodedAsItWasRead(key: String, value: String) {
        let state = RouterScene().router.catalog.state
        let change = state.decode(ConfigurationEntry(key: key, value: Array(value.utf8), revision: 0))?.change
        #expect(change?.key == key)
        #expect(change?.value == Array(value.utf8))
        #expect(state.decode(ConfigurationEntry(key: key + "/x", value: Array(value.utf8), revision: 0)) == nil)
    }
}
