using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

public sealed class EndpointNameTests
{
    [Theory]
    [InlineData("web", "Any shop/web")]
    [InlineData("bank/web-0:80", "Any bank/web-0 80")]
    [InlineData("deployment.apps/web", "Deployment shop/web")]
    [InlineData("bank/sts/db", "StatefulSet bank/db")]
    [InlineData("Service/bank/db:5432", "Service bank/db 5432")]
    [InlineData("DB.bank.svc.", "Domain shop/db.bank.svc")]
    [InlineData("https://user:secret@bücher.example/a?b", "Domain shop/xn--bcher-kva.example 443")]
    [InlineData("jdbc:postgresql://db/orders", "Domain shop/db 5432")]
    [InlineData("fd00::1:80", "Address shop/fd00::1:80")]
    [InlineData("[fd00::1]:80", "Address shop/fd00::1 80")]
    [InlineData("http://[fd00::1]:8080/", "Address shop/fd00::1 8080")]
    public void An_end_is_read_as_people_write_it(string text, string expected)
    {
        var end = EndpointName.Parse(text, "shop");
        Assert.Equal(expected, $"{end.Kind} {end.Namespace}/{end.Name} {end.Port}".TrimEnd());
    }

    [Theory]
    [InlineData("db:0")]
    [InlineData("db:65536")]
    [InlineData("svc/db:sql")]
    public void A_wrong_port_is_named(string text) =>
        Assert.Equal($"the port in '{text}' is not a number from 1 to 65535", Assert.Throws<CommandException>(() => EndpointName.Parse(text, "shop")).Message);

    [Fact]
    public void Only_the_port_of_a_URL_can_be_overridden()
    {
        Assert.Equal((ushort)81, EndpointName.Parse("http://db", "shop").ResolvePort(81));
        Assert.Throws<CommandException>(() => EndpointName.Parse("db:80", "shop").ResolvePort(81));
    }

    [Theory]
    [InlineData("")]
    [InlineData("10.244.1.300")]
    [InlineData("a/b/c")]
    [InlineData("deploy/")]
    [InlineData("http://")]
    [InlineData("web; reboot")]
    public void Other_text_is_refused_with_the_accepted_forms(string text) => Assert.StartsWith(
        $"'{text}' is not a pod (shop/web-0)", Assert.Throws<CommandException>(() => EndpointName.Parse(text, "shop")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("deploy/web", "web-7d9f8c6b54-x2v4k", true)]
    [InlineData("deploy/web", "web-api-7d9f8c6b54-x2v4k", false)]
    [InlineData("deploy/web", "web-0", false)]
    [InlineData("rs/web-7d9f8c6b54", "web-7d9f8c6b54-x2v4k", true)]
    [InlineData("sts/db", "db-12", true)]
    [InlineData("sts/db", "db-2-0", false)]
    [InlineData("ds/log", "log-x2v4k", true)]
    [InlineData("ds/log", "log-agent", false)]
    [InlineData("job/load", "load-3-x2v4k", true)]
    [InlineData("cronjob/backup", "backup-29631480-x2v4k", true)]
    [InlineData("job/backup-29631480", "backup-29631480-x2v4k", true)]
    [InlineData("deploy/monitoring-kube-prometheus-stack-kube-state-metrics", "monitoring-kube-prometheus-stack-kube-state-metrics-7d9f8cx2v4k", true)]
    public void A_workload_has_the_pods_that_its_controller_would_name_so(string workload, string pod, bool belongs)
    {
        var end = EndpointName.Parse(workload, "shop");
        Assert.Equal(belongs, PodNames.BelongsTo(pod, end.Kind, end.Name));
    }
}
