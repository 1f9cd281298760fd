// The files of web/ that the node serves. With #embed, the build knows that this file depends on them.
#include "WebConsole.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

#define BEGIN(path) {path, (const unsigned char[]){
#define END , 0}},

static const busbar_console_file files[] = {
    BEGIN("api/catalog.js")
#embed "web/api/catalog.js"
    END
    BEGIN("api/client.js")
#embed "web/api/client.js"
    END
    BEGIN("api/health.js")
#embed "web/api/health.js"
    END
    BEGIN("api/http.js")
#embed "web/api/http.js"
    END
    BEGIN("api/letters.js")
#embed "web/api/letters.js"
    END
    BEGIN("api/metrics.js")
#embed "web/api/metrics.js"
    END
    BEGIN("api/offers.js")
#embed "web/api/offers.js"
    END
    BEGIN("api/provider.js")
#embed "web/api/provider.js"
    END
    BEGIN("api/rest.js")
#embed "web/api/rest.js"
    END
    BEGIN("api/retained-map.js")
#embed "web/api/retained-map.js"
    END
    BEGIN("api/retained.js")
#embed "web/api/retained.js"
    END
    BEGIN("api/samples.js")
#embed "web/api/samples.js"
    END
    BEGIN("api/session.js")
#embed "web/api/session.js"
    END
    BEGIN("api/signing.js")
#embed "web/api/signing.js"
    END
    BEGIN("api/whole-events.js")
#embed "web/api/whole-events.js"
    END
    BEGIN("app.js")
#embed "web/app.js"
    END
    BEGIN("icon.svg")
#embed "web/icon.svg"
    END
    BEGIN("index.html")
#embed "web/index.html"
    END
    BEGIN("pages/archive-form.js")
#embed "web/pages/archive-form.js"
    END
    BEGIN("pages/archives.js")
#embed "web/pages/archives.js"
    END
    BEGIN("pages/buses.js")
#embed "web/pages/buses.js"
    END
    BEGIN("pages/cluster.js")
#embed "web/pages/cluster.js"
    END
    BEGIN("pages/connection-form.js")
#embed "web/pages/connection-form.js"
    END
    BEGIN("pages/connections.js")
#embed "web/pages/connections.js"
    END
    BEGIN("pages/dead-letters.js")
#embed "web/pages/dead-letters.js"
    END
    BEGIN("pages/destination-parts.js")
#embed "web/pages/destination-parts.js"
    END
    BEGIN("pages/destination-settings.js")
#embed "web/pages/destination-settings.js"
    END
    BEGIN("pages/destinations.js")
#embed "web/pages/destinations.js"
    END
    BEGIN("pages/diagnosis.js")
#embed "web/pages/diagnosis.js"
    END
    BEGIN("pages/events.js")
#embed "web/pages/events.js"
    END
    BEGIN("pages/filter-builder.js")
#embed "web/pages/filter-builder.js"
    END
    BEGIN("pages/function-log.js")
#embed "web/pages/function-log.js"
    END
    BEGIN("pages/functions.js")
#embed "web/pages/functions.js"
    END
    BEGIN("pages/health.js")
#embed "web/pages/health.js"
    END
    BEGIN("pages/history.js")
#embed "web/pages/history.js"
    END
    BEGIN("pages/letter-list.js")
#embed "web/pages/letter-list.js"
    END
    BEGIN("pages/map.js")
#embed "web/pages/map.js"
    END
    BEGIN("pages/mqtt-destinations.js")
#embed "web/pages/mqtt-destinations.js"
    END
    BEGIN("pages/notices.js")
#embed "web/pages/notices.js"
    END
    BEGIN("pages/offers.js")
#embed "web/pages/offers.js"
    END
    BEGIN("pages/operator.js")
#embed "web/pages/operator.js"
    END
    BEGIN("pages/overview.js")
#embed "web/pages/overview.js"
    END
    BEGIN("pages/pipe-form.js")
#embed "web/pages/pipe-form.js"
    END
    BEGIN("pages/pipes.js")
#embed "web/pages/pipes.js"
    END
    BEGIN("pages/policy.js")
#embed "web/pages/policy.js"
    END
    BEGIN("pages/pollers.js")
#embed "web/pages/pollers.js"
    END
    BEGIN("pages/queues.js")
#embed "web/pages/queues.js"
    END
    BEGIN("pages/redrive.js")
#embed "web/pages/redrive.js"
    END
    BEGIN("pages/replay-form.js")
#embed "web/pages/replay-form.js"
    END
    BEGIN("pages/retained-bus.js")
#embed "web/pages/retained-bus.js"
    END
    BEGIN("pages/retained-events.js")
#embed "web/pages/retained-events.js"
    END
    BEGIN("pages/rule-change.js")
#embed "web/pages/rule-change.js"
    END
    BEGIN("pages/rule-fields.js")
#embed "web/pages/rule-fields.js"
    END
    BEGIN("pages/rule-test.js")
#embed "web/pages/rule-test.js"
    END
    BEGIN("pages/rule.js")
#embed "web/pages/rule.js"
    END
    BEGIN("pages/schedule-form.js")
#embed "web/pages/schedule-form.js"
    END
    BEGIN("pages/schedule-timing.js")
#embed "web/pages/schedule-timing.js"
    END
    BEGIN("pages/schedules.js")
#embed "web/pages/schedules.js"
    END
    BEGIN("pages/search.js")
#embed "web/pages/search.js"
    END
    BEGIN("pages/sharing.js")
#embed "web/pages/sharing.js"
    END
    BEGIN("pages/sign-in.js")
#embed "web/pages/sign-in.js"
    END
    BEGIN("pages/source-forms.js")
#embed "web/pages/source-forms.js"
    END
    BEGIN("pages/sources.js")
#embed "web/pages/sources.js"
    END
    BEGIN("pages/subscriber.js")
#embed "web/pages/subscriber.js"
    END
    BEGIN("pages/subscribers.js")
#embed "web/pages/subscribers.js"
    END
    BEGIN("pages/subscription-classic.js")
#embed "web/pages/subscription-classic.js"
    END
    BEGIN("pages/subscription-form.js")
#embed "web/pages/subscription-form.js"
    END
    BEGIN("pages/subscription.js")
#embed "web/pages/subscription.js"
    END
    BEGIN("pages/subscriptions.js")
#embed "web/pages/subscriptions.js"
    END
    BEGIN("pages/targets.js")
#embed "web/pages/targets.js"
    END
    BEGIN("pages/timeline.js")
#embed "web/pages/timeline.js"
    END
    BEGIN("pages/usage.js")
#embed "web/pages/usage.js"
    END
    BEGIN("pages/workload.js")
#embed "web/pages/workload.js"
    END
    BEGIN("routes.js")
#embed "web/routes.js"
    END
    BEGIN("styles/base.css")
#embed "web/styles/base.css"
    END
    BEGIN("styles/components.css")
#embed "web/styles/components.css"
    END
    BEGIN("styles/data.css")
#embed "web/styles/data.css"
    END
    BEGIN("styles/diagrams.css")
#embed "web/styles/diagrams.css"
    END
    BEGIN("styles/layout.css")
#embed "web/styles/layout.css"
    END
    BEGIN("subscriptions/calls.js")
#embed "web/subscriptions/calls.js"
    END
    BEGIN("subscriptions/dialog.js")
#embed "web/subscriptions/dialog.js"
    END
    BEGIN("subscriptions/fields.js")
#embed "web/subscriptions/fields.js"
    END
    BEGIN("subscriptions/grants.js")
#embed "web/subscriptions/grants.js"
    END
    BEGIN("subscriptions/limits.js")
#embed "web/subscriptions/limits.js"
    END
    BEGIN("subscriptions/notices.js")
#embed "web/subscriptions/notices.js"
    END
    BEGIN("subscriptions/parts.js")
#embed "web/subscriptions/parts.js"
    END
    BEGIN("subscriptions/policies.js")
#embed "web/subscriptions/policies.js"
    END
    BEGIN("subscriptions/receivers.js")
#embed "web/subscriptions/receivers.js"
    END
    BEGIN("subscriptions/removal.js")
#embed "web/subscriptions/removal.js"
    END
    BEGIN("subscriptions/setup.js")
#embed "web/subscriptions/setup.js"
    END
    BEGIN("subscriptions/subscriber.js")
#embed "web/subscriptions/subscriber.js"
    END
    BEGIN("ui/accounts.js")
#embed "web/ui/accounts.js"
    END
    BEGIN("ui/activity.js")
#embed "web/ui/activity.js"
    END
    BEGIN("ui/advice.js")
#embed "web/ui/advice.js"
    END
    BEGIN("ui/broker-fields.js")
#embed "web/ui/broker-fields.js"
    END
    BEGIN("ui/chart.js")
#embed "web/ui/chart.js"
    END
    BEGIN("ui/choice.js")
#embed "web/ui/choice.js"
    END
    BEGIN("ui/code.js")
#embed "web/ui/code.js"
    END
    BEGIN("ui/command.js")
#embed "web/ui/command.js"
    END
    BEGIN("ui/dialog.js")
#embed "web/ui/dialog.js"
    END
    BEGIN("ui/dom.js")
#embed "web/ui/dom.js"
    END
    BEGIN("ui/editing.js")
#embed "web/ui/editing.js"
    END
    BEGIN("ui/format.js")
#embed "web/ui/format.js"
    END
    BEGIN("ui/forms.js")
#embed "web/ui/forms.js"
    END
    BEGIN("ui/health.js")
#embed "web/ui/health.js"
    END
    BEGIN("ui/icons.js")
#embed "web/ui/icons.js"
    END
    BEGIN("ui/json.js")
#embed "web/ui/json.js"
    END
    BEGIN("ui/live.js")
#embed "web/ui/live.js"
    END
    BEGIN("ui/names.js")
#embed "web/ui/names.js"
    END
    BEGIN("ui/parameters.js")
#embed "web/ui/parameters.js"
    END
    BEGIN("ui/period.js")
#embed "web/ui/period.js"
    END
    BEGIN("ui/position.js")
#embed "web/ui/position.js"
    END
    BEGIN("ui/resources.js")
#embed "web/ui/resources.js"
    END
    BEGIN("ui/role-picker.js")
#embed "web/ui/role-picker.js"
    END
    BEGIN("ui/search.js")
#embed "web/ui/search.js"
    END
    BEGIN("ui/shell.js")
#embed "web/ui/shell.js"
    END
    BEGIN("ui/table.js")
#embed "web/ui/table.js"
    END
    BEGIN("ui/target-parameters.js")
#embed "web/ui/target-parameters.js"
    END
    BEGIN("ui/target-picker.js")
#embed "web/ui/target-picker.js"
    END
    BEGIN("ui/verdict.js")
#embed "web/ui/verdict.js"
    END
    BEGIN("ui/widgets.js")
#embed "web/ui/widgets.js"
    END
};

size_t busbar_console_file_count(void) { return sizeof files / sizeof files[0]; }

busbar_console_file busbar_console_file_at(size_t index) { return files[index]; }
