using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

[Trait("Tier", "all")]
[Trait("Feature", "archive")]
public sealed class ServerFaultTests(ArchiveLab lab) : IClassFixture<ArchiveLab>
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task A_failing_retention_and_an_expiring_certificate_reach_the_nodes_status_and_Prometheus() => lab.TestAsync(async () =>
    {
        await UntilConditionAsync("Healthy");
        using var prometheus = new LabPrometheus([(lab.Underlay.Namespace, 1, ArchiveRoutes.DefaultPort + 1)]);
        lab.History!.Kill();
        LabHistoryCertificates.Create(lab.HistoryFolder, serverUntil: DateTimeOffset.UtcNow.AddHours(1));
        // Not even root can delete a mount point.
        var oldHour = Directory.CreateDirectory(Path.Combine(lab.HistoryFolder, "storage", SegmentId.FolderOf(DateTimeOffset.UtcNow.AddYears(-1)))).FullName;
        LabCommand.Run("mount", "-t", "tmpfs", "busy", oldHour);
        try
        {
            lab.StartHistory();
            await UntilConditionAsync("RetentionFailed");
            Assert.Contains("old history is not deleted", (await FabricTool.RunAsync(lab.Second, "status")).Stdout, StringComparison.Ordinal);
            LabWait.Until(() => !LabPrometheus.AlertsOf("fabric-history").Except(prometheus.Firing()).Any(), "the alerts fire", s_deadline);
        }
        finally
        {
            LabCommand.Run("umount", oldHour);
        }

        LabHistoryCertificates.Create(lab.HistoryFolder);
        await UntilConditionAsync("Healthy");
    });

    private Task UntilConditionAsync(string reason) => LabWait.UntilAsync(async () =>
    {
        var nodes = (await lab.Api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, default)).Items;
        var conditions = nodes.SelectMany(node => node.Status?.Conditions ?? []);
        return conditions.Count(condition => (condition.Type, condition.Reason) == (ArchiveFeature.ServerCondition, reason)) == 2;
    }, $"both nodes report {reason}", s_deadline);
}
