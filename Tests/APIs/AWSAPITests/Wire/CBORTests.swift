import EventModel
import SansIO
import Testing

@testable import AWSWire

/// CBOR in requests and answers (RFC 8949).
@Suite struct CBORTests {
    private func bytes(_ hexadecimal: String) throws -> [UInt8] { try #require(Hexadecimal.bytes(hexadecimal)) }

    /// Examples of the RFC's appendix A, and a time as clients send it.
    @Test(arguments: [
        ("1903e8", "1000"), ("3903e7", "-1000"), ("3bffffffffffffffff", "-18446744073709551616"),
        ("fb3ff199999999999a", "1.1"), ("f93e00", "1.5"), ("fa47c35000", "100000.0"), ("f4", "false"), ("f6", "null"),
        ("63c3bc61", #""üa""#), ("c11a514b67b0", "1363896240"), ("c1fb41d452d9ec200000", "1363896240.5"),
        ("826161a161626163", #"["a",{"b":"c"}]"#), ("9f018202039f0405ffff", "[1,[2,3],[4,5]]"),
        ("bf6346756ef563416d7421ff", #"{"Fun":true,"Amt":-2}"#), ("7f657374726561646d696e67ff", #""streaming""#),
        ("4401020304", #""AQIDBA==""#),
    ])
    func valuesAreRead(hexadecimal: String, json: String) throws {
        #expect(try CBORReader.value(bytes(hexadecimal), work: WorkBudget()).text == json)
    }

    @Test(arguments: [
        "", "19", "7a7fffffff61", "9bffffffffffffffff", "bbffffffffffffffff", "9f01", "a10102", "62ff00", "f97e00",
        "1f",
        "7f01ff", "7f7fffff", "0000", String(repeating: "81", count: 40) + "00",
        String(repeating: "c1", count: 40) + "00",
    ])
    func damageIsRefused(hexadecimal: String) throws {
        let bytes = try hexadecimal.isEmpty ? [] : bytes(hexadecimal)
        #expect(throws: CBORReader.Fault.self) { try CBORReader.value(bytes, work: WorkBudget()) }
    }

    @Test func answersAreReadBack() throws {
        let json =
            #"{"a":[0,23,24,255,256,65536,4294967296,-1,-25,0.5],"b":{"c":true,"d":"\#(String(repeating: "x", count: 300))"}}"#
        let object = try #require(JSONValue(parsing: json).object)
        var writer = CBORWriter()
        writer.append(object)
        #expect(try CBORReader.value(writer.bytes, work: WorkBudget()).text == json)
        writer = CBORWriter()
        writer.append(["t": .array([1])], [WireMember("t", .list(.time))])
        #expect(writer.bytes == [0xA1, 0x61, 0x74, 0x81, 0xC1, 0x01])
    }
}
