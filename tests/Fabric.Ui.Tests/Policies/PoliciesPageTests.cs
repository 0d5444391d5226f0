using Bunit;
using Fabric.Ui.Policies;
using Fabric.Ui.State;
using Fabric.Ui.Tests.Reach;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.Policies;

[Trait("Feature", "policies")]
public sealed class PoliciesPageTests : BunitContext, IAsyncLifetime
{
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
}
