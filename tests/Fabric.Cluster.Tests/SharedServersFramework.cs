using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework("Fabric.Cluster.Tests.SharedServersFramework", "Fabric.Cluster.Tests")]

namespace Fabric.Cluster.Tests;

/// <summary>Stops the servers that several collections share after the last test. xUnit 2 has no assembly fixtures.</summary>
/// <remarks>A handler of the process's exit is not enough: it does not run if the test host is killed or crashes once it has reported its results.</remarks>
public sealed class SharedServersFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            using var runner = new Runner(TestAssembly, testCases, DiagnosticMessageSink, executionMessageSink, executionOptions);
            Task.Run(runner.RunAsync).GetAwaiter().GetResult();
        }
    }

    private sealed class Runner(
        ITestAssembly assembly, IEnumerable<IXunitTestCase> testCases, IMessageSink diagnostics, IMessageSink results, ITestFrameworkExecutionOptions options)
        : XunitTestAssemblyRunner(assembly, testCases, diagnostics, results, options)
    {
        protected override Task BeforeTestAssemblyFinishedAsync()
        {
            // The aggregator reports an exception as a failure of the assembly's cleanup.
            Aggregator.Run(SharedEtcd.Stop);
            Aggregator.Run(SharedKubernetes.Stop);
            return base.BeforeTestAssemblyFinishedAsync();
        }
    }
}
