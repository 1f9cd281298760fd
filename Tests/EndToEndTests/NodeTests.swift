import Testing

/// Tests of real nodes that have short deadlines or measure something. `deploy/test` runs one at a time.
@Suite(.serialized) struct NodeTests {}

/// Tests of real nodes that have deadlines but mostly wait. One at a time runs beside ``NodeTests``.
@Suite(.serialized) struct LightNodeTests {}

/// Tests of real nodes with commands and clients. They have no short deadlines, so other suites run beside them.
@Suite(.serialized) struct ClientTests {}

/// Tests of what real nodes keep through failures and upgrades. They have no short deadlines, so other suites run beside them.
@Suite(.serialized) struct DurabilityTests {}

/// Fails with what the process said unless it ended with status 0.
func expectSuccess(_ result: ChildProcess.Result, sourceLocation: SourceLocation = #_sourceLocation) {
    #expect(result.status == 0, "\(result.transcript)", sourceLocation: sourceLocation)
}
