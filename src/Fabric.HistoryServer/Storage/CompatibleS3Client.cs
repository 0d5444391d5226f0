using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;
using Amazon.S3.Model;

namespace Fabric.HistoryServer;

/// <summary>An S3 client that sends none of the checksums of 2025, which many compatible servers don't know. Each segment has its own.</summary>
/// <param name="endpoint">Null for Amazon's.</param>
internal sealed class CompatibleS3Client(AWSCredentials credentials, Uri? endpoint, string region) : AmazonS3Client(credentials, Configure(endpoint, region))
{
    protected override void CustomizeRuntimePipeline(RuntimePipeline pipeline)
    {
        base.CustomizeRuntimePipeline(pipeline);
        pipeline.AddHandlerBefore<ChecksumHandler>(new ContentMd5Handler());
    }

    private static AmazonS3Config Configure(Uri? endpoint, string region)
    {
        var config = new AmazonS3Config
        {
            // Agents and commands retry their requests themselves.
            MaxErrorRetry = 1,
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            ForcePathStyle = endpoint is not null,
        };
        config.SetEndpoint(endpoint, region);
        return config;
    }

    /// <summary>DeleteObjects requires a checksum. Every server takes Content-MD5.</summary>
    private sealed class ContentMd5Handler : PipelineHandler
    {
        public override Task<T> InvokeAsync<T>(IExecutionContext executionContext)
        {
            var (original, request) = (executionContext.RequestContext.OriginalRequest, executionContext.RequestContext.Request);
            if (original is DeleteObjectsRequest)
            {
                request.ContentStream.Position = 0;
#pragma warning disable CA5351 // The protocol prescribes MD5, and not for security.
                request.Headers["Content-MD5"] = Convert.ToBase64String(MD5.HashData(request.ContentStream));
#pragma warning restore CA5351
                request.ContentStream.Position = 0;
                request.ChecksumData = null;
            }
            return base.InvokeAsync<T>(executionContext);
        }
    }
}
