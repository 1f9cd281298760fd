import ExpressionFuzzing
import Foundation
import MembershipFuzzing
import ParserFuzzing
import ScheduleFuzzing
import TemplateFuzzing
import TransportFuzzing

private typealias Arguments = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?

/// libFuzzer's own main loop.
@_silgen_name("LLVMFuzzerRunDriver")
private func runDriver(
    _ argumentCount: UnsafeMutablePointer<CInt>,
    _ arguments: UnsafeMutablePointer<Arguments>,
    _ test: @convention(c) (UnsafePointer<UInt8>?, Int) -> CInt
) -> CInt

@_silgen_name("__lsan_disable")
private func ignoreLeaks()
@_silgen_name("__lsan_enable")
private func findLeaks()

/// `nonisolated(unsafe)`: set before libFuzzer starts, and read by its one thread.
nonisolated(unsafe) private var selectedCheck: (([UInt8]) throws -> Void)?

private func check(named name: String) -> (([UInt8]) throws -> Void)? {
    switch name {
    case "ExpressionFuzzer": ExpressionFuzzCheck.check
    case "ForwardedFuzzer": ProxyFuzzCheck.headers
    case "HTTP1Fuzzer": HTTP1FuzzCheck.check
    case "HTTP2ClientFuzzer": HTTP2FuzzCheck.client
    case "HTTP2ServerFuzzer": HTTP2FuzzCheck.server
    case "MembershipDatagramFuzzer": MembershipFuzzCheck.datagram
    case "MembershipSyncFuzzer": MembershipFuzzCheck.sync
    case "ProxyProtocolFuzzer": ProxyFuzzCheck.connection
    case "ScheduleFuzzer": ScheduleFuzzCheck.check
    case "TemplateFuzzer": TemplateFuzzCheck.check
    case "TLSRecordFuzzer": TLSFuzzCheck.withNewCertificates().check
    default: FuzzChecks.named[name]
    }
}

/// Runs libFuzzer with the check that `BUSBAR_FUZZER` names. SwiftPM links an executable with `NAME_main`, so libFuzzer's `main`
/// would never be reached.
@_cdecl("Fuzzer_main")
public func startFuzzer(_ count: CInt, _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?) -> CInt {
    // What the set-up allocates, such as the process that makes certificates, may stay until the end.
    ignoreLeaks()
    selectedCheck = check(named: ProcessInfo.processInfo.environment["BUSBAR_FUZZER"] ?? "")
    findLeaks()
    guard selectedCheck != nil else {
        print("Set BUSBAR_FUZZER to the name of a folder in Tests/Fuzz/Inputs.")
        return 2
    }
    var (count, arguments) = (count, arguments)
    return runDriver(&count, &arguments, testOneInput)
}

/// Runs the selected check. libFuzzer does not link without this symbol.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ data: UnsafePointer<UInt8>?, _ size: Int) -> CInt {
    // libFuzzer knows that an input fails by the end of the process.
    do { try selectedCheck?(Array(UnsafeBufferPointer(start: data, count: size))) } catch { fatalError("\(error)") }
    return 0
}
