using Bunit;
using Fabric.Diagnosis;
using Fabric.Ui.Tests.Reach;
using Fabric.Ui.WhatIf;
using Fabric.WhatIf;
using Microsoft.AspNetCore.Components.Forms;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Ui.Tests.WhatIf;

[Trait("Feature", "what-if")]
public sealed class DryRunFormTests : BunitContext, IAsyncLifetime
{
    private const string Service = "apiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec: {ports: [{port: 5432}]}\n";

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

    [Theory]
    [InlineData("a: [", "new.yaml, line 2, column 1: ")]
    [InlineData("# nothing", "there is no object in new.yaml")]
    [InlineData(Service, "The files are valid. A dry run needs agents")]
    public void A_file_that_cannot_be_evaluated_shows_the_CLI_error(string text, string fault)
    {
        var page = Render<DryRunForm>();

        page.FindComponent<InputFile>().UploadFiles(InputFileContent.CreateFromText(text, "new.yaml"));

        page.WaitForAssertion(() => Assert.StartsWith(fault, page.Find("[role=alert]").TextContent, StringComparison.Ordinal));
    }

    [Fact]
    public void An_object_that_only_the_previous_manifests_have_is_deleted_and_its_break_is_on_the_map()
    {
        Services.AddSingleton<IDryRun>(new BreakingDryRun());
        var page = Render<DryRunForm>();

        page.FindComponents<InputFile>()[1].UploadFiles(InputFileContent.CreateFromText(Service, "old.yaml"));
        page.FindComponents<InputFile>()[0].UploadFiles(InputFileContent.CreateFromText("{apiVersion: v1, kind: Secret, metadata: {name: key}}", "new.yaml"));

        page.WaitForAssertion(() =>
        {
            Assert.Equal("✗ 1 connection would break", page.Find(".badge.bad").TextContent);
            Assert.Equal(["Service default/db", "workload default/db", "workload default/web"],
                page.FindAll(".vertex title").Select(title => title.TextContent).Order(StringComparer.Ordinal));
            Assert.Equal("✗ break", page.Find(".edge-label.Denied text").TextContent);
            Assert.Contains("old.yaml: Service default/db is deleted", page.Find("tbody").TextContent, StringComparison.Ordinal);
            Assert.Equal(("→ keep it", "new.yaml: Secret key is added"), (page.Find(".remedy").TextContent, page.Find("details li").TextContent));
        });
    }

    /// <summary>Finds of each deleted object that it breaks a connection.</summary>
    private sealed class BreakingDryRun : IDryRun
    {
        public Task<WhatIfResult> PredictAsync(ProposedChange change, DateTimeOffset since, CancellationToken cancellationToken) =>
            Task.FromResult(new WhatIfResult(since.AddDays(7), since, 1, 1, [],
                [
                    .. change.Objects.Where(o => o.Manifest is null)
                        .Select(o => new ChangeFinding(Effect.Break, "default/web", $"{o.Id}", "tcp/5432", "it is deleted",
                        [new ResponsibleField(o.File, o.Id, ObjectAction.Deleted)], Cause.NoService, "keep it", Endpoints: ["default/db"])),
                ], [], change.Others, []));
    }
}
