import EventModel
import Scheduler
import Testing

@Suite struct ScheduleAddressTests {
    @Test func namesSchedulesAndRules() throws {
        let account = try #require(AccountID("111122223333"))
        let schedule = ScheduleAddress(region: "eu-west-1", account: account, name: "nightly")
        #expect(schedule.arn == "arn:aws:scheduler:eu-west-1:111122223333:schedule/default/nightly")
        #expect(schedule.groupARN == "arn:aws:scheduler:eu-west-1:111122223333:schedule-group/default")
        let rule = ScheduleAddress(region: "eu-west-1", account: account, group: ScheduleAddress.rules, name: "hourly")
        #expect(rule.isRule)
        #expect(rule.arn == "arn:aws:events:eu-west-1:111122223333:rule/hourly")
    }
}
