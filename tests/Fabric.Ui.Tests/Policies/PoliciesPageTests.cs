using System.Collections.Immutable;
using Bunit;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Policies;
using Fabric.Ui.State;
using Fabric.Ui.Tests.Reach;
using Microsoft.AspNetCore.Components.Forms;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class PoliciesPageTests : BunitContext, IAsyncLifetime
{
    private const string Policy =
        "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db}\nspec: {podSelector: {matchLabels: {app: db}}}\n";

    private PolicyOutage _outage = null!;

    public async Task InitializeAsync()
    {
        _outage = await PolicyOutage.CreateAsync();
        UiFixture.Register(Services, _outage.Source);
    }

    async Task IAsyncLifetime.DisposeAsync()
    {
        await DisposeAsync();
        await _outage.DisposeAsync();
    }

    private ViewState State => Services.GetRequiredService<ViewState>();

    [Fact]
    public void A_policy_is_found_in_the_list_and_shows_its_allowed_peers()
    {
        var list = Render<PoliciesPage>();
        list.WaitForAssertion(() => Assert.Equal("NetworkPolicy default/db", list.Find("tbody a").TextContent));

        State.Select(new Selection(Selection.Policy, "NetworkPolicy/default/db"));

        list.WaitForAssertion(() => Assert.Equal(
            ["NetworkPolicy default/db", "ingress[0]", "accept", "10.244.0.0/16", "tcp/5433", "default/db"],
            list.FindAll("tbody td").Select(td => td.TextContent.Trim())));
    }

    [Fact]
    public void The_allowed_peers_depend_on_the_selected_moment()
    {
        State.SelectMoment(_outage.LastAllowedAt);
        State.Select(new Selection(Selection.Policy, "NetworkPolicy/default/db"));

        var page = Render<PoliciesPage>();

        page.WaitForAssertion(() => Assert.Contains("tcp/5432", page.Find("tbody").TextContent, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("a: [", "policy.yaml, line 2, column 1: ")]
    [InlineData("kind: Service\nmetadata: {name: db}", "there is no policy in policy.yaml, only Service db: write a NetworkPolicy")]
    [InlineData(Policy, "The file is valid. A dry run needs agents")]
    public void A_file_that_cannot_be_evaluated_shows_the_CLI_error(string text, string fault)
    {
        var page = Drop(text);

        page.WaitForAssertion(() => Assert.StartsWith(fault, page.Find("[role=alert]").TextContent, StringComparison.Ordinal));
    }

    [Fact]
    public void An_uploaded_policy_shows_the_connections_it_would_deny_and_a_fix()
    {
        Services.AddSingleton<IPolicyDryRun>(new FakeDryRun());

        var page = Drop(Policy);

        page.WaitForAssertion(() =>
        {
            Assert.Contains("✗ 1 would be cut", page.Markup, StringComparison.Ordinal);
            Assert.Contains("→ add the client there", page.Find(".remedy").TextContent, StringComparison.Ordinal);
            Assert.Equal(["pod default/web", "10.244.2.12", "tcp/5432", "now"], page.FindAll("tbody td").Take(4).Select(td => td.TextContent.Trim()));
        });
    }

    private IRenderedComponent<DryRunForm> Drop(string text)
    {
        var page = Render<DryRunForm>();
        page.FindComponent<InputFile>().UploadFiles(InputFileContent.CreateFromText(text, "policy.yaml"));
        return page;
    }

    private sealed class FakeDryRun : IPolicyDryRun
    {
        public Task<PolicyTestResult> TestAsync(PolicyFiles policies, string ns, CancellationToken cancellationToken)
        {
            var (now, node, policy) = (DateTimeOffset.UnixEpoch, new NodeName("node-a"), new PolicyRef("NetworkPolicy", ns, "db"));
            var cut = new TestedConnection("default/web", IpAddress.Parse("10.244.1.11"), "10.244.2.12", IpAddress.Parse("10.244.2.12"), null, "tcp/5432",
                now, now, true, "no rule of NetworkPolicy default/db allows it", [policy], null, "add the client there");
            return Task.FromResult(new PolicyTestResult(
                now, node, [new TestedPolicy(policy, false, policies.Policies.Length)], [node], [], 1, 0, now, ImmutableArray.Create(cut), [], []));
        }
    }
}
