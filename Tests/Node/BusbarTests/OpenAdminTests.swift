import Testing

@testable import FunctionHost

/// Without a sandbox, deployed code shares the network of its machine.
@Suite struct OpenAdminTests {
    @Test func aWorkerRefusesCodeBesideAnAdminAPIWithoutUsers() {
        var job = FunctionJob(name: "f", command: [], environment: [:], timeout: .zero, initTimeout: .zero) { _ in }
        let own = Program.hostName.lowercased()
        #expect(job.refusal(ofOpenAdminOn: own)?.contains("--allow-open-admin") == true)
        #expect(job.refusal(ofOpenAdminOn: nil) == nil && job.refusal(ofOpenAdminOn: own + "-other") == nil)
        job.allowsOpenAdmin = true
        #expect(job.refusal(ofOpenAdminOn: own) == nil)
    }
}
